package io.queztl.cli.vm;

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
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl exec}: runs a command in a guest through its agent. */
@Command(
        name = "exec",
        description = {
            "Runs a command in a running VM whose guest has Queztl's agent, with this command's"
                    + " standard streams, and exits with its status.",
            "Options come before NAME; everything after it belongs to the command. Shell syntax"
                    + " needs a shell: queztl exec NAME sh -c 'ls | wc -l'"
        },
        mixinStandardHelpOptions = true,
        sortOptions = false)
final class ExecCommand extends VmCommand {
    @Option(
            names = {"-i", "--interactive"},
            description =
                    "forward standard input even if it is a terminal and standard output is not;"
                            + " in all other cases it is forwarded anyway")
    private boolean interactive;

    @Option(
            names = {"-t", "--tty"},
            description = "give the command a terminal of the same size as this one")
    private boolean tty;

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
            names = {"-d", "--detach"},
            description = "run the command in the background and discard its output")
    private boolean detach;

    @Option(
            names = "--privileged",
            description = "keep the capabilities that --cap-drop took from the container")
    private boolean privileged;

    @Parameters(
            index = "1..*",
            arity = "1..*",
            paramLabel = "COMMAND",
            description = "the program and its arguments")
    private List<String> command = new ArrayList<>();

    ExecCommand(Home home, HostIo io) {
        super(home, io);
    }

    private Operation.Exec program() {
        List<String> arguments =
                command.getFirst().equals("--") ? command.subList(1, command.size()) : command;
        List<String> more = new ArrayList<>();
        Terminal.Size size = tty ? size() : null;
        if (size != null) {
            more.add("TERM=xterm");
        }
        variables
                .read(ProcessText.environment(home))
                .forEach((name, value) -> value.ifPresent(v -> more.add(name + "=" + v)));
        return new Operation.Exec(
                arguments,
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

    private Terminal.Size size() {
        Terminal.Size size = io.size();
        return size == null ? HostIo.DEFAULT_SIZE : size;
    }

    @Override
    int run(String vm) throws IOException {
        try (VmStream stream = node().openExec(vm, program())) {
            return forwardStreams(new ExecClient(stream));
        }
    }

    private int forwardStreams(ExecClient streams) throws IOException {
        Terminal terminal = io.terminal();
        boolean typed = terminal != null;
        if (detach) {
            return streams.run(null, io.out(), io.err());
        }
        InputSource input = !typed || interactive || io.onTerminal() ? io.input() : null;
        if (!tty || terminal == null) {
            return streams.run(input, io.out(), io.err());
        }
        WindowSignal.onChange(() -> streams.resize(size()));
        try (Terminal.RawMode raw = terminal.raw(true)) {
            // The terminal is restored even if a signal ends this process.
            try (ShutdownHook _ = ShutdownHook.add("queztl-terminal", raw::close)) {
                return streams.run(input, io.out(), io.err());
            }
        }
    }
}
