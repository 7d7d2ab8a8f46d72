package io.queztl.cli.common;

import io.queztl.api.SnapshotInfo;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.node.Nodes;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.snapshot.SnapshotStore;
import java.nio.file.Path;

/** Finds a snapshot for a command that reads its files, and so works only on its node. */
public final class SnapshotFolder {
    private SnapshotFolder() {}

    /**
     * Returns the folder of a snapshot of this node.
     *
     * @throws CommandException if there is none; it names the cluster member that has the snapshot
     */
    public static Path of(Home home, String name) {
        SnapshotStore store = SnapshotStore.of(home);
        if (!store.has(name) && MemberFile.exists(home)) {
            for (SnapshotInfo snapshot : Nodes.of(home).snapshots().list()) {
                if (snapshot.name().equals(name)) {
                    throw new CommandException(
                            ErrorCode.CONFLICT,
                            "snapshot '%s' is on node '%s'; run this command there."
                                    .formatted(name, snapshot.node()));
                }
            }
        }
        return store.folder(name);
    }
}
