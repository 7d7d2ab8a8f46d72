package io.queztl.cli.vm;

import io.queztl.api.Node;
import io.queztl.api.control.ExecClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.VmStream;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.InputSource;
import io.queztl.base.process.ProcessText;
import io.queztl.base.process.ShutdownHook;
import io.queztl.base.process.WindowSignal;
import io.queztl.cli.run.EnvironmentOptions;
import io.queztl.linux.Terminal;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options that {@code exec} and {@code shell} share, and the streams of their program. */
final class ProgramOptions {
    @Mixin private EnvironmentOptions variables = new EnvironmentOptions();

    @Option(
            names = {"-w", "--workdir"},
            paramLabel = "FOLDER",
            description = "the command's working directory in the guest")
    private String folder = "";

    @Option(
            names = {"-u", "--user"},
            paramLabel = "USER[:GROUP]",
            description = "the user that runs the command, by name or number (default: root)")
    private String user = "";

    @Option(
            names = "--privileged",
            description = "keep the capabilities that --cap-drop took from the container")
    private boolean privileged;

    /** For picocli. */
    ProgramOptions() {}

    /** Returns the request that starts a program. */
    Operation.Exec program(List<String> words, boolean tty, boolean detach, Home home, HostIo io) {
        List<String> more = new ArrayList<>();
        Terminal.Size size = tty ? size(io) : null;
        if (size != null) {
            more.add("TERM=xterm");
        }
        variables
                .read(ProcessText.environment(home))
                .forEach((name, value) -> value.ifPresent(v -> more.add(name + "=" + v)));
        return new Operation.Exec(
                words,
                null,
                more,
                folder,
                user.isEmpty() ? null : user,
                size == null ? null : (Long) (long) size.rows(),
                size == null ? null : (Long) (long) size.columns(),
                true,
                detach,
                privileged);
    }

    private static Terminal.Size size(HostIo io) {
        Terminal.Size size = io.size();
        return size == null ? HostIo.DEFAULT_SIZE : size;
    }

    /**
     * Runs a program with the streams of this command, and returns its exit status.
     *
     * @param input null for none
     */
    static int run(
            Node node, String vm, Operation.Exec program, @Nullable InputSource input, HostIo io)
            throws IOException {
        try (VmStream stream = node.openExec(vm, program)) {
            ExecClient streams = new ExecClient(stream);
            Terminal terminal = io.terminal();
            if (program.detached() || program.rows() == null || terminal == null) {
                return streams.run(input, io.out(), io.err());
            }
            WindowSignal.onChange(() -> streams.resize(size(io)));
            // The terminal is restored even if a signal ends this process.
            try (Terminal.RawMode raw = terminal.raw(true);
                    ShutdownHook _ = ShutdownHook.add("queztl-terminal", raw::close)) {
                return streams.run(input, io.out(), io.err());
            }
        }
    }
}
