package io.queztl.cli.run;

import io.queztl.api.RestoreOptions;
import io.queztl.api.VmDefinition;
import io.queztl.api.control.Operation;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.process.AotCache;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.Progress;
import io.queztl.cli.common.SnapshotFolder;
import io.queztl.cli.common.Table;
import io.queztl.node.CallRehearsal;
import io.queztl.node.DaemonClient;
import io.queztl.node.Launcher;
import io.queztl.node.LocalNode;
import io.queztl.node.Nodes;
import io.queztl.node.PoolClient;
import io.queztl.node.StartQueue;
import io.queztl.node.VolumeHolders;
import io.queztl.runner.AotTraining;
import io.queztl.runner.RunEnd;
import io.queztl.runner.RunListener;
import io.queztl.runner.RunnerMain;
import io.queztl.runner.TrainingContainer;
import io.queztl.runner.VmRunner;
import io.queztl.store.access.OwnerAudit;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.pool.Pool;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.DisplayConfig;
import io.queztl.vmm.config.VmException;
import java.io.IOException;
import java.io.OutputStream;
import java.util.OptionalInt;

/** Runs a VM on the streams of this command: in a pool worker, else in this process. */
public final class ForegroundRun {
    private ForegroundRun() {}

    /**
     * Runs the VM to its end, and returns the exit status.
     *
     * @param quiet prints warnings, but not the steps of the start
     */
    public static int run(Home home, VmDefinition vm, HostIo io, boolean quiet)
            throws IOException, InterruptedException {
        audit(home, vm.spec());
        ScreenNotice notice =
                vm.spec().devices(DisplayConfig.class).isEmpty()
                        ? null
                        : ScreenNotice.prepare(home, vm.spec(), io);
        if (notice == null && Pool.any(home)) {
            OptionalInt status = new PoolClient(home).runInForeground(vm, quiet, io);
            if (status.isPresent()) {
                return status.getAsInt();
            }
            VmRunner.prepare();
        }
        RunListener listener = quiet ? RunListener.NONE : RunListener.of(new Progress(io));
        if (AotTraining.isRecording()) {
            RunnerMain.rehearse(home, vm);
            CallRehearsal.run(home, vm);
            TrainingContainer.run(home, listener::progress, ForegroundRun::useContainer);
            AotTraining.load(
                    QuickRun.class, RestoreRun.class, RestoreOptions.class, SnapshotFolder.class);
            AotTraining.load(Nodes.class, DaemonClient.class, MemberFile.class, Table.class);
            AotTraining.load(LocalNode.class, Launcher.class, StartQueue.class, PoolClient.class);
        } else {
            AotCache.makeAfterThisRun(home);
        }
        try {
            return new VmRunner(
                            home,
                            vm.spec(),
                            io,
                            notice == null ? listener : notice.listener(listener))
                    .healthCheck(vm.effectiveHealth())
                    .run(ending -> RunEnd.status(ending, io));
        } catch (CommandException | VmException e) {
            throw VolumeHolders.explain(home, null, vm.spec().devices(DiskConfig.class), e);
        }
    }

    /** Makes the usual requests of commands, for the AOT cache. */
    private static void useContainer(Home home, String id, String script) throws IOException {
        LocalNode node = new LocalNode(home);
        var _ = node.list(true);
        var _ = node.inspect(id);
        OutputStream nothing = OutputStream.nullOutputStream();
        int _ = node.exec(id, Operation.Exec.script(script), null, nothing, nothing);
    }

    private static void audit(Home home, VmSpec vm) {
        if (AotTraining.isRecording()) {
            OwnerAudit.ofCommand(home).rehearse();
        } else {
            OwnerAudit.ofCommand(home).foreground(vm);
        }
    }

    /** Refuses a foreground VM on a remote, since this process would be its runner. */
    static void requireLocal(Home home) {
        if (home.remote() != null) {
            throw CommandException.usage(
                    "a VM on a remote runs in the background; add -d, and then use 'queztl shell' or 'queztl logs'.");
        }
    }
}
