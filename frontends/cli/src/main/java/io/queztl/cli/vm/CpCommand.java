package io.queztl.cli.vm;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.node.GuestFiles;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.nio.file.Path;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl cp}: copies files between host and guest, as tar archives through the agent. */
@Command(
        name = "cp",
        description = {
            "Copies a file or folder between this host and a running VM with Queztl's agent.",
            "Either FROM or TO is NAME:PATH. If TO is an existing folder, the copy is placed in it.",
            "As the host path, - means a tar archive on standard input or output."
        },
        mixinStandardHelpOptions = true)
final class CpCommand extends NodeCommand {
    private static final String STREAM = "-";

    @Parameters(index = "0", paramLabel = "FROM", description = "PATH or NAME:PATH")
    private String from = "";

    @Parameters(index = "1", paramLabel = "TO", description = "NAME:PATH or PATH")
    private String to = "";

    CpCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    public Integer call() throws IOException {
        GuestFiles files = new GuestFiles(node(), io.err());
        GuestFiles.Remote source = GuestFiles.Remote.of(from);
        GuestFiles.Remote target = GuestFiles.Remote.of(to);
        if (source == null == (target == null)) {
            throw usage("one argument must be NAME:PATH, and the other a path on this host");
        }
        if (from.equals(STREAM) && target != null) {
            files.archiveIn(io.input(), target);
            return ExitStatus.OK;
        }
        if (to.equals(STREAM) && source != null) {
            if (io.onTerminal()) {
                throw usage(
                        "refusing to write an archive to a terminal; append > FILE or | tar -t");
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
