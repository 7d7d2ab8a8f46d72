package io.queztl.cli.run;

import io.queztl.api.RestoreOptions;
import io.queztl.api.VmDefinition;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.SnapshotFolder;
import io.queztl.runner.ExitStatus;
import io.queztl.store.snapshot.SnapshotManifest;
import java.io.IOException;
import java.nio.file.Path;

/** A parsed {@code queztl restore} that starts a new VM, from {@link QuickRun} or from picocli. */
public record RestoreRun(String snapshot, RestoreOptions options, boolean detached) {
    /** Starts the VM, and returns the exit status. */
    public int run(Home home, HostIo io) throws IOException, InterruptedException {
        if (!detached) {
            ForegroundRun.requireLocal(home);
            return ForegroundRun.run(home, VmDefinition.of(foregroundSpec(home)), io, true);
        }
        io.lines()
                .println(
                        DetachedStart.audited(
                                home,
                                "snapshot.restore",
                                snapshot,
                                options.name(),
                                node ->
                                        node.snapshots()
                                                .restore(snapshot, options, io.err()::println)));
        return ExitStatus.OK;
    }

    /** Returns the spec of the VM in the foreground, which is transient. */
    VmSpec foregroundSpec(Home home) {
        Path folder = SnapshotFolder.of(home, snapshot);
        return SnapshotManifest.read(folder, home).with(options).restored(folder, options.name());
    }
}
