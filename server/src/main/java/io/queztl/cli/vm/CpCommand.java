package io.queztl.cli.vm;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.HostIo;
import io.queztl.node.GuestFiles;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl cp}: files between host and guest, as a tar archive by the guest's agent. */
@Command(
        name = "cp",
        description = {
            "Copies a file or folder between this host and a running VM with Queztl's agent.",
            "One of the two is NAME:PATH. An existing folder gets the copy into it.",
            "In place of the other, - is a tar archive on standard input or output."
        },
        mixinStandardHelpOptions = true)
final class CpCommand implements Callable<Integer> {
    private static final String STREAM = "-";

    private final HostIo io;

    @Parameters(index = "0", paramLabel = "FROM", description = "PATH or NAME:PATH")
    private String from = "";

    @Parameters(index = "1", paramLabel = "TO", description = "NAME:PATH or PATH")
    private String to = "";

    CpCommand(HostIo io) {
        this.io = io;
    }

    @Override
    public Integer call() throws IOException {
        GuestFiles files = new GuestFiles(io.err());
        GuestFiles.Remote source = GuestFiles.Remote.of(from);
        GuestFiles.Remote target = GuestFiles.Remote.of(to);
        if (source == null == (target == null)) {
            throw usage("one of the two must be NAME:PATH, the other a path of this host");
        }
        if (from.equals(STREAM) && target != null) {
            files.archiveIn(io.input(), target);
            return ExitStatus.OK;
        }
        if (to.equals(STREAM) && source != null) {
            if (io.onTerminal()) {
                throw usage(
                        "an archive is nothing for a terminal; put > FILE or | tar -t behind it");
            }
            files.archiveOut(source, io.out());
            return ExitStatus.OK;
        }
        if (source != null) {
            files.download(source, Path.of(to));
        } else if (target != null) {
            files.upload(Path.of(from), target);
        }
        return ExitStatus.OK;
    }

    private static CommandException usage(String text) {
        return new CommandException(ErrorCode.INVALID_ARGUMENT, "cp: " + text + ".");
    }
}
