package io.queztl.cli.snapshot;

import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import io.queztl.store.snapshot.SnapshotManifest;
import io.queztl.store.snapshot.SnapshotStore;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl snapshot check}. */
@Command(
        name = "check",
        description = {
            "Reads all of a snapshot, and says what is damaged.",
            "Status 9 if something is."
        },
        mixinStandardHelpOptions = true)
final class SnapshotCheckCommand implements Callable<Integer> {
    private final HostIo io;

    @Parameters(paramLabel = "SNAPSHOT", description = "as 'queztl snapshot ls' lists it")
    private String name = "";

    SnapshotCheckCommand(HostIo io) {
        this.io = io;
    }

    @Override
    public Integer call() {
        Path folder = SnapshotStore.of(Home.current()).folder(name);
        int status = ExitStatus.OK;
        for (String fault : SnapshotManifest.faults(folder)) {
            status = io.fail(ErrorCode.BAD_IMAGE, fault);
        }
        return status;
    }
}
