package io.queztl.cli.vm;

import io.queztl.api.StreamRequest;
import io.queztl.api.control.VmStream;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.PointInTime;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.time.Clock;
import java.time.Instant;
import java.time.ZoneId;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl logs}: the output of a background VM. */
@Command(
        name = "logs",
        description =
                "Prints the output of a VM that runs, or ran, in the background. Queztl's own messages about the VM go to standard error.",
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

    @Option(
            names = {"-t", "--timestamps"},
            description = "start each line with its time, in UTC")
    private boolean timestamps;

    @Option(
            names = "--since",
            paramLabel = "TIME",
            description = "leave out the lines before TIME, such as 10m (ago) or 2025-01-31T12:00")
    private @Nullable String since;

    @Option(
            names = "--until",
            paramLabel = "TIME",
            description = "leave out the lines from TIME on")
    private @Nullable String until;

    @Option(
            names = "--split",
            description = "print the command's standard error on standard error, as Docker does")
    private boolean split;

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
        LogPrinter.Options options =
                new LogPrinter.Options(
                        timestamps, time("--since", since), time("--until", until), split);
        try (VmStream log = node().open(vm, new StreamRequest.Logs(lines, follow, true))) {
            new LogPrinter(options, io.out(), io.err()).print(log, Clock.systemUTC());
        }
        return ExitStatus.OK;
    }

    private static @Nullable Instant time(String option, @Nullable String text) {
        return text == null
                ? null
                : PointInTime.parse(option, text, Clock.system(ZoneId.systemDefault()));
    }
}
