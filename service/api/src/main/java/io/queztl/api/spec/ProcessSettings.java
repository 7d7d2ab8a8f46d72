package io.queztl.api.spec;

import static io.queztl.base.CommandException.usage;

import io.queztl.base.CommandException;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * The process attributes of a container's programs: its command, those of {@code exec} and its
 * health checks. The syntax is that of {@code docker run}; the guest's agent applies them.
 *
 * @param ulimits {@code NAME=SOFT[:HARD]}, -1 for no limit; of two with one name the last counts
 * @param groups supplementary groups: numbers, or names in the guest's {@code /etc/group}
 * @param dropCapabilities names such as {@code NET_RAW}, or {@code ALL}; root has all others
 * @param addCapabilities exceptions to {@code dropCapabilities}; {@code ALL} cancels a dropped
 *     {@code ALL}
 * @param noNewPrivileges set-user-ID programs and file capabilities grant nothing
 * @param stopSignal what {@code queztl stop} sends the command; null for the image's own
 * @param init the command is the child of a small init, as with Docker's {@code --init}
 * @param privileged the guest has the kernel modules that container engines need
 * @param kernelMemory the bytes of the VM's memory that the cgroup's limit leaves out; null for
 *     none
 * @param pidsLimit the most processes and threads in the container; null for no limit
 */
public record ProcessSettings(
        List<String> ulimits,
        List<String> groups,
        List<String> dropCapabilities,
        List<String> addCapabilities,
        boolean noNewPrivileges,
        @Nullable String stopSignal,
        boolean init,
        boolean privileged,
        @Nullable Long kernelMemory,
        @Nullable Long pidsLimit) {
    /** No settings. */
    public static final ProcessSettings NONE =
            new ProcessSettings(
                    List.of(), List.of(), List.of(), List.of(), false, null, false, false, null,
                    null);

    /** The setting that makes the agent report the command's start on the status port. */
    private static final String REPORT = "r,";

    /** The settings that make the command process 1 of a container, or the child of that. */
    private static final String CONTAINER = "p,", INIT = "i,";

    private static final int MAX_ITEMS = 256;
    private static final String ALL = "ALL";

    /** In the order of their numbers; a holder, so that runs without settings do not build them. */
    private static final class Names {
        /** getrlimit(2). */
        static final List<String> RESOURCES =
                List.of(
                        ("cpu fsize data stack core rss nproc nofile memlock as locks sigpending"
                                        + " msgqueue nice rtprio rttime")
                                .split(" "));

        /** capabilities(7). */
        static final List<String> CAPABILITIES =
                List.of(
                        ("CHOWN DAC_OVERRIDE DAC_READ_SEARCH FOWNER FSETID KILL SETGID SETUID SETPCAP"
                                        + " LINUX_IMMUTABLE NET_BIND_SERVICE NET_BROADCAST NET_ADMIN"
                                        + " NET_RAW IPC_LOCK IPC_OWNER SYS_MODULE SYS_RAWIO SYS_CHROOT"
                                        + " SYS_PTRACE SYS_PACCT SYS_ADMIN SYS_BOOT SYS_NICE"
                                        + " SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG MKNOD LEASE"
                                        + " AUDIT_WRITE AUDIT_CONTROL SETFCAP MAC_OVERRIDE MAC_ADMIN"
                                        + " SYSLOG WAKE_ALARM BLOCK_SUSPEND AUDIT_READ PERFMON BPF"
                                        + " CHECKPOINT_RESTORE")
                                .split(" "));
    }

    /**
     * Checks the syntax.
     *
     * @throws CommandException if it is wrong
     */
    public ProcessSettings {
        ulimits = bounded(ulimits, "--ulimit");
        groups = bounded(groups, "--group-add");
        dropCapabilities = bounded(dropCapabilities, "--cap-drop");
        addCapabilities = bounded(addCapabilities, "--cap-add");
        for (String text : ulimits) {
            limit(text);
        }
        for (String text : groups) {
            checkGroup(text);
        }
        dropped(dropCapabilities, addCapabilities);
        if (kernelMemory != null && kernelMemory < 0) {
            throw usage("kernelMemory is %d; it must not be negative.".formatted(kernelMemory));
        }
        if (stopSignal != null && SignalName.number(stopSignal).isEmpty()) {
            throw usage(
                    "--stop-signal takes a signal such as SIGINT or 2, not '%s'."
                            .formatted(stopSignal));
        }
    }

    /** Returns the settings of a guest, restored or not; only an image's command has any. */
    public static ProcessSettings of(Guest guest) {
        return switch (guest) {
            case Guest.Saved saved -> of(saved.origin());
            case Guest.Image image -> {
                ProcessSettings own = image.surroundings().process();
                yield own == null ? NONE : own;
            }
            default -> NONE;
        };
    }

    /** Whether nothing is set. */
    public boolean isEmpty() {
        return ulimits.isEmpty()
                && groups.isEmpty()
                && dropCapabilities.isEmpty()
                && addCapabilities.isEmpty()
                && !noNewPrivileges
                && stopSignal == null
                && !init
                && !privileged
                && kernelMemory == null
                && pidsLimit == null;
    }

    /** Returns a copy with all capabilities. */
    public ProcessSettings withAllCapabilities() {
        return new ProcessSettings(
                ulimits,
                groups,
                List.of(),
                List.of(),
                noNewPrivileges,
                stopSignal,
                init,
                privileged,
                kernelMemory,
                pidsLimit);
    }

    /** As the agent reads them ({@code docs/inside/agent.md}); empty if it has nothing to do. */
    public String encoded() {
        StringBuilder text = new StringBuilder();
        for (int i = 0; i < ulimits.size(); i++) {
            String name = ulimits.get(i).substring(0, ulimits.get(i).indexOf('=') + 1);
            if (ulimits.stream().skip(i + 1L).noneMatch(later -> later.startsWith(name))) {
                text.append('l').append(limit(ulimits.get(i))).append(',');
            }
        }
        for (String group : groups) {
            text.append('g').append(group).append(',');
        }
        long dropped = dropped(dropCapabilities, addCapabilities);
        if (dropped != 0) {
            text.append('c').append(Long.toUnsignedString(dropped)).append(',');
        }
        return text.append(noNewPrivileges ? "n," : "").toString();
    }

    /**
     * Encodes the settings of the VM's own command.
     *
     * @param reportStart whether the agent reports the command's start, which the client of a
     *     detached VM waits for
     */
    public String encodedForCommand(boolean reportStart) {
        return encoded() + CONTAINER + (init ? INIT : "") + (reportStart ? REPORT : "");
    }

    private static List<String> bounded(List<String> items, String option) {
        if (items.size() > MAX_ITEMS) {
            throw usage("%s can be given at most %d times.".formatted(option, MAX_ITEMS));
        }
        return List.copyOf(items);
    }

    /** {@code RESOURCE:SOFT:HARD} in unsigned numbers. */
    private static String limit(String text) {
        int equals = text.indexOf('=');
        int resource = Names.RESOURCES.indexOf(text.substring(0, Math.max(equals, 0)));
        if (resource < 0) {
            throw usage(
                    "--ulimit takes NAME=SOFT[:HARD], not '%s'; the names are %s."
                            .formatted(text, String.join(", ", Names.RESOURCES)));
        }
        String[] values = text.substring(equals + 1).split(":", 2);
        long soft = amount(values[0], text);
        long hard = amount(values[values.length - 1], text);
        if (Long.compareUnsigned(soft, hard) > 0) {
            throw usage("--ulimit %s: the soft limit is above the hard one.".formatted(text));
        }
        return resource + ":" + Long.toUnsignedString(soft) + ":" + Long.toUnsignedString(hard);
    }

    private static long amount(String value, String text) {
        try {
            long amount = value.equals("unlimited") ? -1 : Long.parseLong(value);
            if (amount >= -1) {
                return amount;
            }
        } catch (NumberFormatException e) {
            // Refused below.
        }
        throw usage("--ulimit takes whole numbers, or -1 for no limit, not '%s'.".formatted(text));
    }

    private static void checkGroup(String text) {
        boolean valid =
                text.matches("[0-9]+")
                        ? text.length() <= 10 && Long.parseLong(text) <= Integer.MAX_VALUE
                        : text.matches("[A-Za-z0-9_.][A-Za-z0-9_.@$-]{0,254}");
        if (!valid) {
            throw usage(
                    "--group-add takes the name or number of a group, not '%s'.".formatted(text));
        }
    }

    /** A bit for each capability that programs lose. */
    private static long dropped(List<String> drop, List<String> add) {
        long dropped = named(drop, "--cap-drop");
        long added = named(add, "--cap-add");
        if (hasAll(add)) {
            return dropped;
        }
        return (hasAll(drop) ? -1 : dropped) & ~added;
    }

    private static boolean hasAll(List<String> names) {
        for (String name : names) {
            if (name.equalsIgnoreCase(ALL)) {
                return true;
            }
        }
        return false;
    }

    private static long named(List<String> names, String option) {
        long bits = 0;
        for (String text : names) {
            String name = text.toUpperCase(Locale.ROOT);
            int bit = Names.CAPABILITIES.indexOf(name.substring(name.startsWith("CAP_") ? 4 : 0));
            if (bit >= 0) {
                bits |= 1L << bit;
            } else if (!name.equals(ALL)) {
                throw usage(
                        "%s takes ALL or a capability such as NET_RAW, not '%s'."
                                .formatted(option, text));
            }
        }
        return bits;
    }
}
