package io.queztl.cli.run;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import picocli.CommandLine;
import picocli.CommandLine.Help;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.UsageMessageSpec;

/** {@code queztl run --help}: the common options first, the others by topic. */
public final class RunHelp {
    private static final String OTHERS = "Other options";

    /** Headings, and options by their longest names. */
    private static final Map<String, List<String>> GROUPS = groups();

    private RunHelp() {}

    private static Map<String, List<String>> groups() {
        Map<String, List<String>> groups = new LinkedHashMap<>();
        groups.put(
                "Common options",
                List.of(
                        "--exec",
                        "--cpus",
                        "--memory",
                        "--publish",
                        "--volume",
                        "--mount",
                        "--name",
                        "--label",
                        "--persist",
                        "--detach",
                        "--restart",
                        "--interactive",
                        "--tty",
                        "--help",
                        "--version"));
        groups.put(
                "The command of an image, as in docker run",
                List.of(
                        "--env",
                        "--env-file",
                        "--workdir",
                        "--user",
                        "--entrypoint",
                        "--hostname",
                        "--tmpfs",
                        "--read-only",
                        "--add-host",
                        "--shm-size",
                        "--sysctl",
                        "--dns",
                        "--dns-search",
                        "--dns-option",
                        "--ulimit",
                        "--group-add",
                        "--cap-drop",
                        "--cap-add",
                        "--privileged",
                        "--security-opt",
                        "--stop-signal",
                        "--pull",
                        "--quiet",
                        "--rm",
                        "--health-cmd",
                        "--health-interval",
                        "--health-timeout",
                        "--health-retries",
                        "--health-start-period",
                        "--health-start-interval",
                        "--no-healthcheck",
                        "--init"));
        groups.put(
                "Disks and full systems",
                List.of(
                        "--distro",
                        "--disk",
                        "--on-reboot",
                        "--disk-full",
                        "--cdrom",
                        "--boot",
                        "--firmware",
                        "--firmware-vars",
                        "--ssh-key",
                        "--run",
                        "--user-data"));
        groups.put(
                "Networks, folders and other devices",
                List.of(
                        "--net",
                        "--network-alias",
                        "--ip",
                        "--publish-all",
                        "--share",
                        "--agent",
                        "--console",
                        "--port",
                        "--display",
                        "--vsock",
                        "--gpu",
                        "--gpus",
                        "--balloon",
                        "--vfio",
                        "--watchdog",
                        "--pvpanic"));
        groups.put(
                "Resource limits and network access",
                List.of("--limit", "--cpu-shares", "--max-cpus", "--max-memory", "--allow"));
        groups.put("Large guests", List.of("--nodes", "--transport", "--numa", "--time-scale"));
        groups.put(
                "Kernels",
                List.of(
                        "--kernel",
                        "--kernel-modules",
                        "--host-root",
                        "--initrd",
                        "--append",
                        "--verbose",
                        "--cpu",
                        "--accel",
                        "--cold",
                        "--unpack-initrd"));
        groups.put(
                "Debugging and test kernels",
                List.of(
                        "--stats",
                        "--profile",
                        "--system-map",
                        "--gdb",
                        "--trace",
                        "--check",
                        "--dump-region",
                        "--dump-dir",
                        "--firmware-debug",
                        "--debug-exit",
                        "--debug-console"));
        groups.put(
                "In a cluster",
                List.of(
                        "--node",
                        "--local",
                        "--node-label",
                        "--affinity",
                        "--anti-affinity",
                        "--ha"));
        groups.put("For programs that run VMs", List.of("--spec", "--print-spec"));
        return groups;
    }

    /** Makes the command's help group its options. */
    public static void install(CommandLine run) {
        run.getHelpSectionMap().put(UsageMessageSpec.SECTION_KEY_OPTION_LIST, RunHelp::options);
    }

    /** Returns the visible options of {@code run} by heading. */
    public static Map<String, List<OptionSpec>> grouped(CommandSpec run) {
        List<OptionSpec> left = new ArrayList<>(run.options());
        left.removeIf(OptionSpec::hidden);
        Map<String, List<OptionSpec>> grouped = new LinkedHashMap<>();
        GROUPS.forEach((heading, names) -> {
            List<OptionSpec> group = new ArrayList<>();
            for (String name : names) {
                OptionSpec option = run.findOption(name);
                if (option != null && left.remove(option)) {
                    group.add(option);
                }
            }
            grouped.put(heading, group);
        });
        grouped.put(OTHERS, left);
        grouped.values().removeIf(List::isEmpty);
        return grouped;
    }

    private static String options(Help help) {
        StringBuilder text = new StringBuilder();
        grouped(help.commandSpec())
                .forEach((heading, options) -> {
                    text.append("%n%s:%n".formatted(heading));
                    text.append(help.optionListExcludingGroups(options));
                });
        return text.toString();
    }
}
