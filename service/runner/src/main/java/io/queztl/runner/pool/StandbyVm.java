package io.queztl.runner.pool;

import io.queztl.api.LaunchRequest;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageReference;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.files.MemoryPromise;
import io.queztl.base.process.HostIo;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.RootDisk;
import io.queztl.runner.RunListener;
import io.queztl.runner.VmRunner;
import io.queztl.runner.console.BufferedOutput;
import io.queztl.runner.console.StdioMode;
import io.queztl.runner.start.BootCache;
import io.queztl.runner.start.BuiltVm;
import io.queztl.runner.start.EntrypointBoot;
import io.queztl.store.pool.PoolKey;
import io.queztl.store.vm.VmLock;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** A VM of an image, booted and paused just before its command. */
final class StandbyVm implements Standby {
    private static final int REHEARSALS = 20;

    private final Home home;
    private final VmSpec vm;
    private final String key;
    private final BufferedOutput console = new BufferedOutput();
    private final StandbyDisk disk;
    private final MemoryPromise memory;
    private final BuiltVm paused;
    private final String inputs;

    /** Boots it. */
    StandbyVm(Home home, VmSpec vm) throws IOException, InterruptedException {
        this.home = home;
        this.vm = vm;
        key = Objects.requireNonNull(PoolKey.kind(home, vm));
        disk = new StandbyDisk(home);
        memory = MemoryPromise.open(home);
        paused = EntrypointBoot.standby(home, vm, console.streams(), disk.folder(), REHEARSALS);
        inputs = inputs();
    }

    @Override
    public String key() {
        return key;
    }

    @Override
    public boolean isCurrent(LaunchRequest request) throws IOException {
        return inputs().equals(inputs) && disk.fits(request.id());
    }

    @Override
    public VmRunner create(VmSpec spec, HostIo streams, RunListener listener, @Nullable VmLock lock)
            throws IOException {
        console.become(StdioMode.of(spec, streams, false).piped() ? streams.err() : streams.out());
        if (lock == null) {
            RootDisk.leaveUnnamed(disk.folder());
        } else {
            disk.giveTo(lock.vm());
        }
        return new VmRunner(home, spec, streams, listener).persistent(lock).standby(paused, memory);
    }

    /** Returns a text that changes whenever a new boot would yield another VM. */
    private String inputs() throws IOException {
        BootCache cache = BootCache.of(home, vm, paused.accelerator().cpuKey());
        ImageStore images = new ImageStore(CacheFolder.of(home), home, line -> {});
        String image =
                vm.guest() instanceof Guest.Image named
                        ? images.stored(ImageReference.parse(named.image())).digest()
                        : "";
        StringBuilder folders = new StringBuilder();
        for (ShareConfig share : vm.devices(ShareConfig.class)) {
            // The folder may have been replaced.
            folders.append(
                    Files.exists(share.folder())
                            ? Files.readAttributes(share.folder(), BasicFileAttributes.class)
                                    .fileKey()
                            : "none");
        }
        return image + folders + " " + (cache == null ? null : cache.key());
    }

    @Override
    public void close() {
        disk.close();
    }
}
