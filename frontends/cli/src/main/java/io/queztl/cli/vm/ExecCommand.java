package io.queztl.cli.vm;

import io.queztl.api.control.Operation;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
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

    @Mixin private ProgramOptions options = new ProgramOptions();

    @Option(
            names = {"-d", "--detach"},
            description = "run the command in the background and discard its output")
    private boolean detach;

    @Parameters(
            index = "1..*",
            arity = "1..*",
            paramLabel = "COMMAND",
            description = "the program and its arguments")
    private List<String> command = new ArrayList<>();

    ExecCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    int run(String vm) throws IOException {
        List<String> words =
                command.getFirst().equals("--") ? command.subList(1, command.size()) : command;
        Operation.Exec program = options.program(words, tty, detach, home, io);
        boolean reads = !detach && (io.terminal() == null || interactive || io.onTerminal());
        return ProgramOptions.run(node(), vm, program, reads ? io.input() : null, io);
    }
}
