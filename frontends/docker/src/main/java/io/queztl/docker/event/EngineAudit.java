package io.queztl.docker.event;

import io.queztl.base.files.Home;
import io.queztl.store.access.AuditText;
import io.queztl.store.access.OwnerAudit;

/**
 * Records the changes of Docker's clients in the audit log, in the words of the other front ends.
 */
public final class EngineAudit {
    private final Home home;

    /** Creates no file yet. */
    public EngineAudit(Home home) {
        this.home = home;
    }

    /** Records a change that has no event in {@link RequestEvents}. */
    public void done(String action, String subject) {
        OwnerAudit.ofDocker(home).done(action, subject);
    }

    /** Records the change that an event stands for. */
    public void done(EngineEvent event) {
        String noun = event.type().equals("container") ? "vm" : event.type();
        String verb =
                switch (event.action()) {
                    case "destroy", "delete" -> "remove";
                    case "unpause" -> "resume";
                    default -> event.action();
                };
        String subject =
                event.attributes()
                        .getOrDefault("name", event.id())
                        .replaceFirst("^sha256:(.{12}).*", "$1");
        if (noun.equals("network") && event.attributes().get("container") instanceof String vm) {
            subject = AuditText.vmName(home, vm) + " " + subject;
        }
        done(noun + "." + verb, subject);
    }
}
