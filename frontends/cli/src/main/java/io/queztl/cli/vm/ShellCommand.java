package io.queztl.cli.vm;

import io.queztl.api.control.Operation;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import java.io.IOException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code queztl shell}: opens a shell in a guest through its agent. */
@Command(
        name = "shell",
        description = {
            "Opens a shell in a running VM whose guest has Queztl's agent: bash if the guest has it, else sh. Exits with the shell's status; the VM keeps running.",
            "Without a terminal, the shell reads its commands from standard input."
        },
        mixinStandardHelpOptions = true)
final class ShellCommand extends VmCommand {
    @Mixin private ProgramOptions options = new ProgramOptions();

    ShellCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    int run(String vm) throws IOException {
        Operation.Exec shell =
                options.program(Operation.Exec.SHELL, io.onTerminal(), false, home, io);
        return ProgramOptions.run(node(), vm, shell, io.input(), io);
    }
}
