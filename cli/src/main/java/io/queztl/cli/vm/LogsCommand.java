package io.queztl.cli.vm;

import io.queztl.api.StreamRequest;
import io.queztl.api.control.VmStream;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl logs}: the output of a background VM. */
@Command(
        name = "logs",
        description = "Prints the output of a VM that runs, or ran, in the background.",
        mixinStandardHelpOptions = true)
final class LogsCommand extends NodeCommand {

    private static final String ALL = "all";

    @Parameters(index = "0", paramLabel = "NAME", description = "the VM; it may have ended")
    private String vm = "";

    @Option(
            names = {"-f", "--follow"},
            description = "keep printing new output until the VM ends")
    private boolean follow;

    @Option(
            names = {"-n", "--tail"},
            paramLabel = "LINES",
            description = "print only the last LINES lines")
    private String tail = ALL;

    LogsCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    public Integer call() throws IOException {
        if (!tail.equals(ALL) && !tail.matches("[0-9]{1,9}")) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--tail takes a number of lines, not '%s'.".formatted(tail));
        }
        Long lines = tail.equals(ALL) ? null : Long.valueOf(tail);
        try (VmStream log = node().open(vm, new StreamRequest.Logs(lines, follow))) {
            log.copyTo(io.out(), io.err(), () -> true);
        }
        return ExitStatus.OK;
    }
}
