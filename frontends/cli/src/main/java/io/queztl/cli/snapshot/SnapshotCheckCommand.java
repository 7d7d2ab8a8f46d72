package io.queztl.cli.snapshot;

import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.SnapshotFolder;
import io.queztl.runner.ExitStatus;
import io.queztl.store.snapshot.SnapshotManifest;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl snapshot check}. */
@Command(
        name = "check",
        description = {
            "Verifies all files of a snapshot and reports any damage.",
            "The exit status is 9 if the snapshot is damaged."
        },
        mixinStandardHelpOptions = true)
final class SnapshotCheckCommand implements Callable<Integer> {
    private final Home home;
    private final HostIo io;

    @Parameters(
            paramLabel = "SNAPSHOT",
            description = "the snapshot; 'queztl snapshot ls' lists them")
    private String name = "";

    SnapshotCheckCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() {
        Path folder = SnapshotFolder.of(home, name);
        int status = ExitStatus.OK;
        for (String fault : SnapshotManifest.faults(folder, home)) {
            status = io.fail(ErrorCode.BAD_IMAGE, fault);
        }
        return status;
    }
}
