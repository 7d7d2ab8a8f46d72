package io.queztl.server.vm;

import io.queztl.server.detached.VmHold;
import io.queztl.server.guest.CacheFolder;
import io.queztl.server.image.ImageReference;
import io.queztl.server.image.ImageStore;
import io.queztl.server.image.RootDisk;
import io.queztl.server.process.HostIo;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** A VM of an image whose guest stands where the command begins. */
final class PreparedImage implements Prepared {
    private static final int REHEARSALS = 20;

    private final VmSpec vm;
    private final String kind;
    private final LaterOutput console = new LaterOutput();
    private final DraftVm draft = new DraftVm();
    private final ReadyVm ready;
    private final String madeOf;

    /** Boots it. */
    PreparedImage(VmSpec vm) throws IOException, InterruptedException {
        this.vm = vm;
        kind = Objects.requireNonNull(PoolKinds.kind(vm));
        ready = VmMaker.of(vm, console.streams(), line -> {}).atCommand(draft.folder(), REHEARSALS);
        madeOf = madeOf();
    }

    @Override
    public boolean suits(PoolWish wish) {
        return wish.kind().equals(kind);
    }

    @Override
    public boolean isCurrent(PoolWish wish) throws IOException {
        return madeOf().equals(madeOf) && draft.fits(wish.vm());
    }

    @Override
    public Session session(VmSpec spec, HostIo streams, @Nullable VmHold hold) throws IOException {
        console.become(Attachment.of(spec, streams).piped() ? streams.err() : streams.out());
        if (hold == null) {
            RootDisk.leaveUnnamed(draft.folder());
        } else {
            draft.give(hold.vm());
        }
        return new Session(spec, streams, ready, hold);
    }

    /** All that the VM is made of: the text is another one if the next would be another VM. */
    private String madeOf() throws IOException {
        CacheFolder cache = CacheFolder.of(System.getenv());
        WarmStart start = WarmStart.of(vm, ready.processor().accelerator().name(), cache);
        ImageStore images = new ImageStore(cache, System.getenv(), line -> {});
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
        return image + folders + " " + (start == null ? null : start.madeOf());
    }

    @Override
    public void close() {
        draft.close();
    }
}
