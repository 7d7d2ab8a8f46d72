package io.queztl.guests.oci;

import io.queztl.api.spec.ImageConfig;
import io.queztl.api.spec.SignalName;
import io.queztl.base.process.ShellText;
import io.queztl.guests.stock.RootInitramfs;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** One command on a root disk, as {@code docker run} would run it: shell lines for the guest. */
public final class ContainerStart {
    private static final int SIGTERM = 15;

    private ContainerStart() {}

    /** What a program reads and writes. */
    public enum Streams {
        /** The guest's console. */
        CONSOLE("-t", "linux"),
        /** A terminal of its own, which the agent carries. */
        TERMINAL("-p 24:80", "xterm"),
        PIPES("", ""),
        /** Only what it writes. */
        OUTPUT("-n", "");

        /** For the agent. */
        private final String option;

        private final String terminal;

        Streams(String option, String terminal) {
            this.option = option;
            this.terminal = terminal;
        }
    }

    /**
     * What the guest is to run.
     *
     * @param words the program and its arguments; not empty
     * @param hostName the guest's name
     * @param streams what the program reads and writes
     * @param settings its limits, groups and capabilities, as the agent reads them
     * @param before lines that are run first, which may call {@code refuse OPTION}
     */
    public static RootInitramfs.Start of(
            ImageConfig config,
            Account account,
            List<String> words,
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
                                ShellText.quoted(words)));
    }

    /** The same where the agent hears from the host what to run, and with which variables. */
    public static RootInitramfs.Start later(ImageConfig config, String hostName) {
        return start(hostName, config, "", List.of(), "-b $home/bin");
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

    /** All variables of a program: {@code NAME=VALUE}. */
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
