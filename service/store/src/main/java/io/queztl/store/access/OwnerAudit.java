package io.queztl.store.access;

import io.queztl.api.access.AuditEntry;
import io.queztl.api.access.AuditEntry.Result;
import io.queztl.api.rpc.RpcJson;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.linux.Log;
import io.queztl.linux.Redaction;
import java.io.IOException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Records the changes that a node's owner makes without a token. Its entries are not synced, since
 * starts and stops would wait for that. Thread-safe.
 */
public final class OwnerAudit {
    private final Home home;
    private final String frontEnd;

    private OwnerAudit(Home home, String frontEnd) {
        this.home = home;
        this.frontEnd = frontEnd;
    }

    /** For the command line. It records nothing for a remote, whose daemon does that. */
    public static OwnerAudit ofCommand(Home home) {
        return new OwnerAudit(home, "command");
    }

    /** For Docker's API. */
    public static OwnerAudit ofDocker(Home home) {
        return new OwnerAudit(home, "docker");
    }

    /** For the Java library. */
    public static OwnerAudit ofLibrary(Home home) {
        return new OwnerAudit(home, "library");
    }

    /**
     * Records a change.
     *
     * @param action such as {@code vm.stop}
     */
    public void done(String action, String subject) {
        write(action, subject, Result.DONE, null);
    }

    /**
     * Records a VM in the foreground before its start, after which its process is confined. A host
     * that only runs such VMs stores nothing, and gets no log for them.
     */
    public void foreground(VmSpec vm) {
        if (AuditLog.exists(home)) {
            String name = Objects.requireNonNullElse(vm.name(), "");
            String image = vm.guest() instanceof Guest.Image guest ? guest.image() : "";
            done("vm.foreground", String.join(" ", name, image));
        }
    }

    /** Records a command that may have made only some of its changes. */
    public void failed(String action, String subject, String message) {
        write(action, subject, Result.FAILED, message);
    }

    /** Prepares an entry and drops it, so that an AOT cache gets the classes. */
    public void rehearse() {
        byte[] _ = RecordFolder.encode(RpcJson.of(home), entry("", "", Result.DONE, null));
    }

    private AuditEntry entry(
            String action, String subject, Result result, @Nullable String message) {
        return new AuditEntry(
                Instant.now().truncatedTo(ChronoUnit.MILLIS),
                AuditEntry.OWNER,
                frontEnd,
                action,
                AuditText.printable(Redaction.apply(subject.strip())),
                result,
                message,
                null);
    }

    private void write(String action, String subject, Result result, @Nullable String message) {
        if (home.remote() != null) {
            return;
        }
        try {
            new AuditLog(home).appendWithoutSync(entry(action, subject, result, message));
        } catch (IOException | CommandException e) {
            if (result == Result.DONE) {
                Log.warn(OwnerAudit.class, "cannot write the audit log", e, "it lacks this change");
            } else {
                Log.debug(OwnerAudit.class, "recording a failure that the user has seen", e);
            }
        }
    }
}
