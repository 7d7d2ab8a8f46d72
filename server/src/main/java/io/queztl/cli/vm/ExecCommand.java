package io.queztl.cli.vm;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.ExecClient;
import io.queztl.api.control.Operation;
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

/** {@code queztl exec}: a command in the guest, by its agent. */
@Command(
        name = "exec",
        description = {
            "Runs a command in a running VM whose guest has Queztl's agent, with this command's"
                    + " standard streams, and ends with its status.",
            "Options come before NAME; everything behind it is the command's. A shell's syntax"
                    + " needs a shell: queztl exec NAME sh -c 'ls | wc -l'"
        },
        mixinStandardHelpOptions = true,
        sortOptions = false)
final class ExecCommand extends VmCommand<Operation.Done> {
    @Option(
            names = {"-i", "--interactive"},
            description =
                    "pass on standard input if it is a terminal and standard output is none, too;"
                            + " otherwise it is passed on anyway")
    private boolean interactive;

    @Option(
            names = {"-t", "--tty"},
            description = "give the command a terminal, of the size of this one")
    private boolean tty;

    @Mixin private EnvironmentOptions variables = new EnvironmentOptions();

    @Option(
            names = {"-w", "--workdir"},
            paramLabel = "FOLDER",
            description = "where in the guest the command starts")
    private String folder = "";

    @Option(
            names = {"-u", "--user"},
            paramLabel = "USER[:GROUP]",
            description = "whom the command runs as, by name or number (default: root)")
    private String user = "";

    @Option(
            names = {"-d", "--detach"},
            description = "leave the command to itself; what it prints is dropped")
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

    ExecCommand(HostIo io) {
        super(io);
    }

    @Override
    Operation<Operation.Done> operation() {
        List<String> words =
                command.getFirst().equals("--") ? command.subList(1, command.size()) : command;
        List<String> more = new ArrayList<>();
        Terminal.Size size = tty ? size() : null;
        if (size != null) {
            more.add("TERM=xterm");
        }
        variables
                .read(ProcessText.environment())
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

    private Terminal.Size size() {
        Terminal.Size size = io.size();
        return size == null ? HostIo.USUAL_SIZE : size;
    }

    @Override
    int show(Operation.Done result, ControlClient client) throws IOException {
        ExecClient streams = new ExecClient(client.connection());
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
            // Whatever ends this process, the terminal is as it was.
            try (ShutdownHook _ = ShutdownHook.add("queztl-terminal", raw::close)) {
                return streams.run(input, io.out(), io.err());
            }
        }
    }
}
