package io.queztl.runner;

import io.queztl.api.LaunchEvent;
import io.queztl.api.LaunchJson;
import io.queztl.api.LaunchRequest;
import io.queztl.api.VmDefinition;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.api.spec.ContainerSetup;
import io.queztl.api.spec.Digest;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.ImageConfig;
import io.queztl.api.spec.Restart;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.files.WorkFolder;
import io.queztl.base.process.HostIo;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.RootDisk;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Log;
import io.queztl.runner.boot.DeferredEntrypoint;
import io.queztl.runner.boot.ImageGuest;
import io.queztl.runner.start.BootAhead;
import io.queztl.runner.start.EntrypointBoot;
import io.queztl.runner.start.EntrypointCache;
import io.queztl.store.pool.PoolKey;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.VmLock;
import io.queztl.store.vm.VmMetadata;
import io.queztl.store.vm.VmStore;
import io.queztl.vmm.builder.Outcome;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.VmConfig;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;

/**
 * Does the host's part of a container's start in a scratch folder, so that the JVM has loaded and
 * linked that code. No program of an image runs, since this process keeps its privileges.
 */
final class StartRehearsal {
    private StartRehearsal() {}

    /** Returns the VM of a launch request; null if the line is none. */
    static @Nullable VmSpec spec(Home home, byte[] request) {
        try {
            return LaunchJson.readRequest(request, home).vm().spec();
        } catch (RuntimeException e) {
            Log.debug(StartRehearsal.class, "the example of a start", e);
            return null;
        }
    }

    /**
     * Rehearses a launch request as far as that is still possible.
     *
     * @param restores whether to build its machine, too
     * @return whether it has booted a bare guest, for a request whose image is still to come
     */
    static boolean run(Home home, byte[] request, boolean restores) {
        try {
            VmDefinition vm = LaunchJson.readRequest(request, home).vm();
            if (restores
                    && vm.spec().guest() instanceof Guest.Image image
                    && image.image().equals(PoolKey.EXPECTED_IMAGE)
                    && BootAhead.isDue(home, vm.spec())) {
                BootAhead.cacheBare(home, vm.spec());
                return true;
            }
            Path scratch = WorkFolder.make(CacheFolder.of(home).folder("runs"), "run-");
            try (DurableFiles.Draft _ = DurableFiles.draft(scratch)) {
                run(home, vm, scratch, restores);
            } finally {
                FileTrees.deleteQuietly(scratch);
            }
        } catch (IOException | RuntimeException e) {
            Log.debug(StartRehearsal.class, "the rehearsal of a start", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return false;
    }

    /** Runs or loads the code of a container's start without one, for the AOT cache. */
    static void withoutImage(Home home) {
        VmSpec spec = PoolKey.vm("image", 1, VmConfig.DEFAULT_MEMORY, List.of(), Map.of());
        VmDefinition vm = VmDefinition.of(spec).withHealth(HealthCheckSpec.DISABLED);
        byte[] request = LaunchJson.write(LaunchRequest.foreground(vm, false), home);
        PoolKey.kind(home, LaunchJson.readRequest(request, home).vm().spec());
        Digest.of(request);
        Instant _ = Instant.parse(Instant.now().toString());
        AotTraining.load(
                Operation.class,
                Operations.class,
                StoredDefinition.class,
                ImageStore.class,
                ImageConfig.class,
                ImageGuest.class,
                RootDisk.class,
                EntrypointBoot.class,
                DeferredEntrypoint.class,
                ContainerSetup.class);
    }

    private static void run(Home home, VmDefinition vm, Path scratch, boolean restores)
            throws IOException {
        LaunchJson.write(new LaunchEvent.Started(""));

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
