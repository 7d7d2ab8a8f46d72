package io.queztl.guests.oci;

import io.queztl.api.spec.CgroupLimits;
import io.queztl.api.spec.ImageConfig;
import io.queztl.api.spec.SignalName;
import io.queztl.base.process.ShellText;
import io.queztl.guests.stock.RootInitramfs;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Generates the shell code that runs one command on a root disk, as {@code docker run} would. */
public final class ContainerStart {
    private static final int SIGTERM = 15;

    private ContainerStart() {}

    /** How a program's standard streams are connected. */
    public enum Streams {
        /** The guest's console. */
        CONSOLE("-t", "linux"),
        /** A pseudo-terminal that the agent relays. */
        TERMINAL("-p 24:80", "xterm"),
        PIPES("", ""),
        /** Output only. */
        OUTPUT("-n", "");

        /** The agent's option for this mode. */
        private final String option;

        private final String terminal;

        Streams(String option, String terminal) {
            this.option = option;
            this.terminal = terminal;
        }
    }

    /**
     * Returns what the guest runs.
     *
     * @param command the program and its arguments; not empty
     * @param hostName the guest's host name
     * @param streams how the standard streams are connected
     * @param settings limits, groups and capabilities, in the agent's format
     * @param before shell code that runs first, and may call {@code refuse OPTION}
     */
    public static RootInitramfs.Start of(
            ImageConfig config,
            Account account,
            List<String> command,
            String hostName,
            Streams streams,
            String settings,
            String before) {
        return start(
                hostName,
                config,
                before,
                variables(config, account, hostName, streams),
                "%s -u %s -s %s -b $home/bin -- %s"
                        .formatted(
                                streams.option,
                                account.numbers(),
                                ShellText.quoted(settings),
                                ShellText.quoted(command)));
    }

    /**
     * Like {@link #of}, for a guest whose agent receives the command and its environment from the
     * host later.
     */
    public static RootInitramfs.Start later(ImageConfig config, String hostName, String before) {
        return start(hostName, config, before, List.of(), "-b $home/bin");
    }

    private static RootInitramfs.Start start(
            String hostName,
            ImageConfig config,
            String before,
            List<String> variables,
            String agent) {
        String text =
                """
                HOST_NAME=%s
                FOLDER=%s
                STOP_SIGNAL=%d
                before() {
                    :
                    %s
                }
                clean() { env -i %s "$@"; }
                run() { clean $home/agent %s; }
                """
                        .formatted(
                                ShellText.quoted(hostName),
                                ShellText.quoted(config.workingFolder()),
                                SignalName.number(config.stopSignal()).orElse(SIGTERM),
                                before,
                                ShellText.quoted(variables),
                                agent);
        return new RootInitramfs.Start("", text);
    }

    /** Returns shell code that ends with that of {@link #of}, with other limits. */
    public static String withLimits(String code, CgroupLimits limits) {
        int run = code.indexOf("\nrun() { clean $home/agent ");
        return run < 0 ? code : code.substring(0, run) + limits.replaceIn(code.substring(run));
    }

    /** Returns a program's environment as {@code NAME=VALUE} entries. */
    public static List<String> variables(
            ImageConfig config, Account account, String hostName, Streams streams) {
        Map<String, String> environment = new LinkedHashMap<>(config.environment());
        environment.putIfAbsent("HOME", account.home());
        environment.putIfAbsent("HOSTNAME", hostName);
        if (!streams.terminal.isEmpty()) {
            environment.putIfAbsent("TERM", streams.terminal);
        }
        List<String> variables = new ArrayList<>();
        environment.forEach((name, value) -> variables.add(name + "=" + value));
        return variables;
    }
}
