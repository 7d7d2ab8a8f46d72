package io.queztl.cli.snapshot;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.EachName;
import io.queztl.cli.common.SnapshotFolder;
import io.queztl.store.snapshot.SnapshotManifest;
import io.queztl.store.snapshot.SnapshotStore;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl snapshot merge}. */
@Command(
        name = "merge",
        description = {
            "Rewrites an incremental snapshot as a full one.",
            "It then restores faster, and the space of deleted ancestors is freed."
        },
        mixinStandardHelpOptions = true)
final class SnapshotMergeCommand implements Callable<Integer> {
    private final Home home;
    private final HostIo io;

    @Parameters(paramLabel = "SNAPSHOT", arity = "1..*", description = "the snapshots")
    private List<String> names = List.of();

    SnapshotMergeCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        SnapshotStore store = SnapshotStore.of(home);
        return EachName.run(io, names, name -> merge(store, name));
    }

    private void merge(SnapshotStore store, String name) throws InterruptedException {
        Path folder = SnapshotFolder.of(home, name);
        try {
            if (SnapshotManifest.isIncremental(folder)) {
                store.replace(name, to -> SnapshotManifest.merge(folder, to, home));
            }
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot merge snapshot '%s': %s.".formatted(name, e.getMessage()),
                    e);
        }
    }
}
