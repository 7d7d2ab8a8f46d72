package io.queztl.runner;

import io.queztl.api.LaunchJson;
import io.queztl.api.VmDefinition;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.api.spec.Restart;
import io.queztl.base.DebugLog;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.files.WorkFolder;
import io.queztl.base.process.HostIo;
import io.queztl.linux.DurableFiles;
import io.queztl.runner.start.EntrypointCache;
import io.queztl.store.vm.VmLock;
import io.queztl.store.vm.VmMetadata;
import io.queztl.store.vm.VmStore;
import io.queztl.vmm.builder.Outcome;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;

/**
 * Does the host's part of a container's start in a scratch folder, so that the JVM has loaded and
 * linked that code. The guest does not run, since this process keeps its privileges.
 */
final class StartRehearsal {
    private StartRehearsal() {}

    /**
     * Rehearses a launch request as far as that is still possible.
     *
     * @param restores whether to build its machine, too
     */
    static void run(Home home, byte[] request, boolean restores) {
        try {
            VmDefinition vm = LaunchJson.readRequest(request, home).vm();
            Path scratch = WorkFolder.make(CacheFolder.of(home).folder("runs"), "run-");
            try (DurableFiles.Draft _ = DurableFiles.draft(scratch)) {
                run(home, vm, scratch, restores);
            } finally {
                CacheFolder.delete(scratch);
            }
        } catch (IOException | RuntimeException e) {
            DebugLog.ended(StartRehearsal.class, "the rehearsal of a start", e);
        }
    }

    private static void run(Home home, VmDefinition vm, Path scratch, boolean restores)
            throws IOException {
        RunnerMain.rehearse(home, vm);
        AotTraining.load(Operation.class, Operations.class);
        Home own = new Home(Map.of("XDG_DATA_HOME", scratch.toString()));
        VmStore store = VmStore.of(own);
        VmMetadata metadata = new VmMetadata(Instant.now(), scratch, Restart.NO, false, Map.of());
        try (VmLock lock = VmLock.take(store.get(store.create(metadata, "").id()))) {
            lock.started("rehearsal", _ -> {});
            PersistentRun.record(
                    new Ending(
                            new Outcome.PoweredOff(), true, OptionalInt.of(0), false, false, false),
                    lock,
                    true,
                    HostIo.NONE);
            if (!restores) {
                return;
            }
            List<DeviceConfig> devices = new ArrayList<>(vm.spec().devices());
            devices.replaceAll(device ->
                    device instanceof ShareConfig share
                            ? new ShareConfig(scratch, share.tag(), false)
                            : device);
            EntrypointCache.rehearse(
                    home, vm.spec().toBuilder().devices(devices).build(), lock.vm().folder());
        }
    }
}
