package io.queztl.cli.snapshot;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.SnapshotFolder;
import io.queztl.cli.common.WholeFile;
import io.queztl.node.remote.RemoteClient;
import io.queztl.runner.ExitStatus;
import io.queztl.store.snapshot.SnapshotArchive;
import io.queztl.vmm.config.FileFailure;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl snapshot export}. */
@Command(
        name = "export",
        description = "Writes a snapshot into one file, for 'queztl snapshot import'.",
        mixinStandardHelpOptions = true)
final class SnapshotExportCommand implements Callable<Integer> {
    private final Home home;
    private final HostIo io;

    @Parameters(
            index = "0",
            paramLabel = "SNAPSHOT",
            description = "the snapshot; 'queztl snapshot ls' lists them")
    private String name = "";

    @Parameters(
            index = "1",
            paramLabel = "FILE",
            description =
                    "a new file, which becomes a zstd-compressed tar archive; - for standard output")
    private String file = "";

    SnapshotExportCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() {

        try {
            if (file.equals("-")) {
                export(io.out());
            } else {
                WholeFile.write(Path.of(file), this::write);
            }
        } catch (FileAlreadyExistsException e) {
            throw new CommandException(
                    ErrorCode.BAD_IMAGE,
                    "cannot export to %s: the file already exists; choose another name."
                            .formatted(file),
                    e);
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    FileFailure.message("cannot export snapshot '%s'".formatted(name), e),
                    e);
        }
        return ExitStatus.OK;
    }

    private void export(OutputStream out) throws IOException {
        if (home.remote() == null) {
            SnapshotArchive.write(SnapshotFolder.of(home, name), out);
        } else {
            RemoteClient.of(home).exportSnapshot(name, out);
        }
    }

    private void write(Path part) throws IOException {
        // The archive holds the guest's secrets.
        Files.createFile(
                part,
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        try (OutputStream out = Files.newOutputStream(part, StandardOpenOption.WRITE)) {
            export(out);
        }
    }
}
