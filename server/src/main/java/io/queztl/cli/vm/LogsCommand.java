package io.queztl.cli.vm;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import io.queztl.store.vm.LogReader;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl logs}: what a VM in the background has printed. */
@Command(
        name = "logs",
        description = "Prints the output of a VM that was started by 'queztl run -d'.",
        mixinStandardHelpOptions = true)
final class LogsCommand implements Callable<Integer> {
    private static final int POLL_MILLIS = 200;
    private static final String ALL = "all";

    private final HostIo io;

    @Parameters(index = "0", paramLabel = "NAME", description = "the VM; it may have ended")
    private String vm = "";

    @Option(
            names = {"-f", "--follow"},
            description = "go on with what comes, until the VM ends")
    private boolean follow;

    @Option(
            names = {"-n", "--tail"},
            paramLabel = "LINES",
            description = "only so many lines from the end")
    private String tail = ALL;

    LogsCommand(HostIo io) {
        this.io = io;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (!tail.equals(ALL) && !tail.matches("[0-9]{1,9}")) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--tail takes a number of lines, not '%s'.".formatted(tail));
        }
        try (LogReader log = LogReader.of(vm, Home.current())) {
            if (log == null) {
                throw new CommandException(
                        ErrorCode.NOT_FOUND,
                        "there is no output of a VM '%s' in the background; others print where they were"
                                        .formatted(vm)
                                + " started.");
            }
            if (!tail.equals(ALL)) {
                log.tail(Long.parseLong(tail));
            } else if (log.gone() > 0) {
                io.err()
                        .println(
                                "queztl: the first %d MiB of this output are no longer kept."
                                        .formatted(log.gone() >> 20));
            }
            boolean _ = log.follow(io.out(), POLL_MILLIS, () -> follow);
        }
        return ExitStatus.OK;
    }
}
