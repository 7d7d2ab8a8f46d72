package io.queztl.cli.snapshot;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.EachName;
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
            "Writes a snapshot that shares files with older ones as a whole.",
            "It is restored more quickly then, and room of deleted ones becomes free."
        },
        mixinStandardHelpOptions = true)
final class SnapshotMergeCommand implements Callable<Integer> {
    private final HostIo io;

    @Parameters(paramLabel = "SNAPSHOT", arity = "1..*")
    private List<String> names = List.of();

    SnapshotMergeCommand(HostIo io) {
        this.io = io;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        SnapshotStore store = SnapshotStore.of(Home.current());
        return EachName.run(io, names, name -> merge(store, name));
    }

    private static void merge(SnapshotStore store, String name) throws InterruptedException {
        Path folder = store.folder(name);
        try {
            if (SnapshotManifest.changed(folder)) {
                store.replace(name, to -> SnapshotManifest.merge(folder, to));
            }
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "the snapshot '%s' cannot be merged: %s.".formatted(name, e.getMessage()),
                    e);
        }
    }
}
