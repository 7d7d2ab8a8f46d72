package io.queztl.cli.run;

import static io.queztl.base.CommandException.usage;

import io.queztl.api.spec.ProcessSettings;
import io.queztl.base.CommandException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The limits, groups and privileges of a container's programs, as {@code docker run} has them. */
final class ProcessOptions {
    @Option(
            names = "--ulimit",
            paramLabel = "NAME=SOFT[:HARD]",
            description = "a resource limit, such as nofile=65536; -1 for none")
    private List<String> ulimits = new ArrayList<>();

    @Option(
            names = "--group-add",
            paramLabel = "GROUP",
            description = "a supplementary group of the command, by name or number")
    private List<String> groups = new ArrayList<>();

    @Option(
            names = "--cap-drop",
            paramLabel = "CAPABILITY",
            description = "drop a capability, such as NET_RAW, or ALL (default: root has all)")
    private List<String> dropped = new ArrayList<>();

    @Option(
            names = "--cap-add",
            paramLabel = "CAPABILITY",
            description = "keep a capability despite --cap-drop")
    private List<String> added = new ArrayList<>();

    @Option(
            names = "--privileged",
            description = "keep all capabilities, and add the drivers that Docker needs inside")
    private boolean privileged;

    @Option(
            names = "--security-opt",
            paramLabel = "OPTION",
            description = "'no-new-privileges': set-user-ID programs grant nothing")
    private List<String> security = new ArrayList<>();

    @Option(
            names = "--stop-signal",
            paramLabel = "SIGNAL",
            description =
                    "the signal that 'queztl stop' sends to the command (default: the"
                            + " image's STOPSIGNAL, or SIGTERM)")
    private @Nullable String stopSignal;

    /** For picocli. */
    ProcessOptions() {}

    /**
     * Returns the requested settings.
     *
     * @param init whether the command runs under a small init
     * @throws CommandException if one is invalid
     */
    ProcessSettings settings(boolean init) {
        // Without --cap-drop there is nothing to add.
        boolean all = privileged || dropped.isEmpty();
        return new ProcessSettings(
                ulimits,
                groups,
                all ? List.of() : dropped,
                all ? List.of() : added,
                noNewPrivileges(),
                stopSignal,
                init,
                privileged,
                null,
                null);
    }

    private boolean noNewPrivileges() {
        boolean requested = false;
        for (String option : security) {
            if (option.matches("no-new-privileges([=:](true|false))?")) {
                requested = !option.endsWith("false");
            } else if (!option.matches(".*(=unconfined|[=:]disable)")) {
                throw usage(
                        "--security-opt takes no-new-privileges, not '%s': a guest has its own kernel, without seccomp profiles or security labels."
                                .formatted(option));
            }
        }
        return requested;
    }
}
