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
import io.queztl.api.spec.VmSpecBuilder;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.files.WorkFolder;
import io.queztl.base.process.HostIo;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.RootDisk;
import io.queztl.images.disk.LayeredImage;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Log;
import io.queztl.runner.boot.DeferredEntrypoint;
import io.queztl.runner.boot.ImageGuest;
import io.queztl.runner.start.BootAhead;
import io.queztl.runner.start.EntrypointBoot;
import io.queztl.store.pool.PoolKey;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.store.vm.VmMetadata;
import io.queztl.store.vm.VmStore;
import io.queztl.vmm.builder.Outcome;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.VmConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Does the host's part of a container's start in a scratch folder, so that the JVM has loaded and
 * linked that code. No program of an image runs, since this process keeps its privileges.
 */
final class StartRehearsal {
    /** Short, since it lengthens the paths of sockets. */
    private static final String NAME = "r";

    private static final RunListener DETACHED =
            new RunListener() {
                @Override
                public boolean isDetached() {
                    return true;
                }
            };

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
            if (restores && isExpected(vm.spec()) && BootAhead.isDue(home, vm.spec())) {
                BootAhead.cacheBare(home, vm.spec());
                return true;
            }
            Path scratch = WorkFolder.make(CacheFolder.of(home).folder("runs"), "run-");
            try (DurableFiles.Draft _ = DurableFiles.draft(scratch)) {
                run(home, vm, scratch, restores);
                Log.debugf(StartRehearsal.class, "a start has been rehearsed");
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

    private static boolean isExpected(VmSpec spec) {
        return spec.guest() instanceof Guest.Image image
                && image.image().equals(PoolKey.EXPECTED_IMAGE);
    }

    /** Whether {@link #cacheGuest} has work for a VM. */
    static boolean isGuestDue(Home home, VmSpec spec) {
        try {
            return !isExpected(spec) && BootAhead.isEntrypointDue(home, spec);
        } catch (IOException | RuntimeException e) {
            Log.debug(StartRehearsal.class, "the search for a cached guest", e);
            return false;
        }
    }

    /** Caches the guest that a first container has not, unless the time is {@code over} first. */
    static void cacheGuest(Home home, VmSpec spec, BooleanSupplier over)
            throws InterruptedException {
        try {
            Path scratch = WorkFolder.make(CacheFolder.of(home).folder("runs"), "run-");
            try {
                Guest.Image image = (Guest.Image) spec.guest();
                BootAhead.cacheEntrypoint(home, harmless(spec, image, scratch), over);
            } finally {
                FileTrees.deleteQuietly(scratch);
            }
        } catch (IOException | RuntimeException e) {
            Log.debug(StartRehearsal.class, "the caching of a container's guest", e);
        }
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
                LayeredImage.class,
                EntrypointBoot.class,
                DeferredEntrypoint.class,
                ContainerSetup.class);
    }

    private static void run(Home home, VmDefinition vm, Path scratch, boolean restores)
            throws IOException, InterruptedException {
        LaunchJson.write(new LaunchEvent.Started(""));

        VmStore store = VmStore.of(new Home(Map.of("XDG_DATA_HOME", scratch.toString())));
        VmMetadata metadata = new VmMetadata(Instant.now(), scratch, Restart.NO, false, Map.of());
        if (restores && vm.spec().guest() instanceof Guest.Image image) {
            VmSpec spec = harmless(vm.spec(), image, scratch);
            String description = VmSpecJson.write(spec.named(null), home);
            start(home, spec, store.get(store.create(metadata, description).id()));
            return;
        }
        StoredVm stored = store.get(store.create(metadata, "").id());
        try (VmLock lock = VmLock.take(stored)) {
            lock.started(NAME, _ -> {});
            PersistentRun.record(
                    new Ending(
                            new Outcome.PoweredOff(), true, OptionalInt.of(0), false, false, false),
                    lock,
                    true,
                    HostIo.NONE);
        }
    }

    /** Completes an example, which has no ports, and no files or volumes of the user. */
    private static VmSpec harmless(VmSpec spec, Guest.Image image, Path scratch) {
        VmSpecBuilder plain =
                spec.toBuilder()
                        .name(NAME)
                        .guest(
                                new Guest.Image(
                                        image.image(),
                                        Guest.Pull.NEVER,
                                        null,
                                        false,
                                        image.command(),
                                        image.changes(),
                                        ContainerSetup.NONE,
                                        "0".repeat(12),
                                        false,
                                        image.linux()));
        List<DeviceConfig> devices = new ArrayList<>(spec.devices());
        devices.replaceAll(each ->
                each instanceof ShareConfig share
                        ? new ShareConfig(scratch, share.tag(), false)
                        : each);
        return plain.devices(devices).build();
    }

    /** The VM has a runtime folder of its own, so that no command and no other VM finds it. */
    private static void start(Home home, VmSpec spec, StoredVm stored)
            throws IOException, InterruptedException {
        Path sockets = RuntimeFolder.of(home).path().resolve("." + NAME);
        try {
            FileTrees.deleteQuietly(sockets);
            Files.createDirectory(sockets);
            Map<String, String> environment = new HashMap<>(home.environment());
            environment.put("XDG_RUNTIME_DIR", sockets.toString());
            Home own = new Home(environment);
            PersistentRun.run(
                    stored,
                    VmDefinition.of(spec),
                    HostIo.NONE,
                    DETACHED,
                    (vm, io, listener, lock) ->
                            new VmRunner(own, vm, io, listener)
                                    .persistent(lock)
                                    .purpose(VmRunner.Purpose.DRY_RUN));
        } finally {
            Log.recordIn(null);
            FileTrees.deleteQuietly(sockets);
        }
    }
}
