package io.queztl.runner.pool;

import io.queztl.api.LaunchRequest;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageReference;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.RootDisk;
import io.queztl.runner.StartReport;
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

/** A VM of an image whose guest stands where the command begins. */
final class StandbyVm implements Standby {
    private static final int REHEARSALS = 20;

    private final VmSpec vm;
    private final String kind;
    private final BufferedOutput console = new BufferedOutput();
    private final StandbyDisk draft = new StandbyDisk();
    private final BuiltVm ready;
    private final String madeOf;

    /** Boots it. */
    StandbyVm(VmSpec vm) throws IOException, InterruptedException {
        this.vm = vm;
        kind = Objects.requireNonNull(PoolKey.kind(vm));
        ready =
                EntrypointBoot.standby(
                        Home.current(), vm, console.streams(), draft.folder(), REHEARSALS);
        madeOf = madeOf();
    }

    @Override
    public boolean suits(LaunchRequest wish) {
        return wish.kind().equals(kind);
    }

    @Override
    public boolean isCurrent(LaunchRequest wish) throws IOException {
        return madeOf().equals(madeOf) && draft.fits(wish.vm());
    }

    @Override
    public VmRunner session(VmSpec spec, HostIo streams, @Nullable VmLock hold) throws IOException {
        console.become(StdioMode.of(spec, streams, false).piped() ? streams.err() : streams.out());
        if (hold == null) {
            RootDisk.leaveUnnamed(draft.folder());
        } else {
            draft.give(hold.vm());
        }
        return new VmRunner(Home.current(), spec, streams, new StartReport(line -> {}, hold))
                .persistent(hold)
                .standby(ready);
    }

    /** All that the VM is made of: the text is another one if the next would be another VM. */
    private String madeOf() throws IOException {
        CacheFolder cache = CacheFolder.of(Home.current());
        BootCache start = BootCache.of(Home.current(), vm, ready.accelerator().name());
        ImageStore images = new ImageStore(cache, Home.current(), line -> {});
        String image =
                vm.guest() instanceof Guest.Image named
                        ? images.stored(ImageReference.parse(named.image())).digest()
                        : "";
        StringBuilder folders = new StringBuilder();
        for (ShareConfig share : vm.devices(ShareConfig.class)) {
            // Another one may be at its place now.
            folders.append(
                    Files.exists(share.folder())
                            ? Files.readAttributes(share.folder(), BasicFileAttributes.class)
                                    .fileKey()
                            : "none");
        }
        return image + folders + " " + (start == null ? null : start.key());
    }

    @Override
    public void close() {
        draft.close();
    }
}
