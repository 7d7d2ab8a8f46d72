package io.queztl.docker.container;

import io.queztl.api.spec.ProcessSettings;
import io.queztl.base.json.JsonObject;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/** A container's capabilities by Docker's rules, in the terms of {@link ProcessSettings}. */
record Capabilities(List<String> dropped, List<String> added) {
    private static final String ALL = "ALL";

    /** From Docker's manual, "Runtime privilege and Linux capabilities". */
    private static final List<String> DEFAULT =
            List.of(
                    ("AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID KILL MKNOD NET_BIND_SERVICE"
                                    + " NET_RAW SETFCAP SETGID SETPCAP SETUID SYS_CHROOT")
                            .split(" "));

    /** An argument that starts a whole system, which has to mount file systems. */
    private static final Pattern SYSTEM_INIT =
            Pattern.compile(
                    "(^|\\bexec )(/usr(/local)?)?/(sbin/init|(bin|lib/systemd)/systemd)( |$)");

    /**
     * Returns the capabilities that a request asks for.
     *
     * @param command with its entrypoint
     */
    static Capabilities of(JsonObject host, List<String> command) {
        List<String> drop = host.flag("Privileged") ? List.of() : host.textOrTexts("CapDrop");
        List<String> add = host.textOrTexts("CapAdd");
        if (host.flag("Privileged")
                || has(add, ALL)
                || has(drop, ALL)
                || command.stream().anyMatch(SYSTEM_INIT.asPredicate())) {
            return new Capabilities(drop, add);
        }
        List<String> kept = new ArrayList<>(add);
        DEFAULT.stream().filter(name -> !has(drop, name)).forEach(kept::add);
        // The requested names stay, so that a wrong one is refused.
        List<String> all = new ArrayList<>(drop);
        all.add(ALL);
        return new Capabilities(all, kept);
    }

    private static boolean has(List<String> names, String name) {
        return names.stream()
                .anyMatch(each ->
                        each.equalsIgnoreCase(name) || each.equalsIgnoreCase("CAP_" + name));
    }
}
