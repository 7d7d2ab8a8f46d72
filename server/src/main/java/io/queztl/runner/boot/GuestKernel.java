package io.queztl.runner.boot;

import io.queztl.api.spec.Guest;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.guests.kernel.KernelStore;
import io.queztl.guests.kernel.OwnKernel;
import io.queztl.guests.stock.StockGuest;
import io.queztl.guests.stock.StockModules;
import io.queztl.vmm.config.ShareConfig.Protocol;
import java.nio.file.Files;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** What guests boot that bring no kernel: one of the user's own, or Debian's. */
public final class GuestKernel {
    private GuestKernel() {}

    /** The user's, null for Debian's. */
    public static @Nullable OwnKernel custom(Home home, Guest.Linux linux) {
        return KernelStore.of(home).find(linux.kernel());
    }

    /** Whether a guest runs our script that fills and mounts shared folders when it starts. */
    static boolean mountsShares(Guest guest) {
        return guest instanceof Guest.Kernel kernel
                ? kernel.initrd() == null && kernel.exec() != null
                : linux(guest) != null;
    }

    /** Null for a guest that brings its kernel, or is restored. */
    public static Guest.@Nullable Linux linux(Guest guest) {
        return switch (guest) {
            case Guest.Stock stock -> stock.linux();
            case Guest.Image image -> image.linux();
            case Guest.Debian debian -> debian.linux();
            default -> null;
        };
    }

    /** The device for shared folders: virtio-fs if the guest's kernel is known to have it. */
    static Protocol protocol(Home home, Guest guest) {
        Guest.Linux linux = linux(guest);
        if (linux == null) {
            return Protocol.NINEP;
        }
        OwnKernel custom = custom(home, linux);
        boolean has =
                custom == null
                        || Files.exists(custom.config())
                                && StockModules.has(custom.folder(), StockModules.VIRTIO_FS);
        return has ? Protocol.VIRTIOFS : Protocol.NINEP;
    }

    /**
     * Kernel, busybox and modules, which are fetched if need be.
     *
     * @param flavour which of Debian's kernels has the drivers; the user's own has no modules
     * @param progress told what takes long, a line each
     */
    static StockGuest obtain(
            Home home, Guest.Linux linux, StockGuest.Flavour flavour, Consumer<String> progress) {
        CacheFolder cache = CacheFolder.of(home);
        OwnKernel custom = custom(home, linux);
        return custom == null
                ? StockGuest.obtain(cache, flavour, progress)
                : StockGuest.obtain(cache, progress)
                        .with(custom.kernel(), custom.release(), custom.folder());
    }

    /**
     * A text that differs if one of the files of {@link #obtain} does, found without reading them.
     *
     * @return null if they are not here
     */
    public static @Nullable String identity(
            Home home, Guest.Linux linux, StockGuest.Flavour flavour) {
        CacheFolder cache = CacheFolder.of(home);
        OwnKernel custom = custom(home, linux);
        if (custom == null) {
            return StockGuest.identity(cache, flavour);
        }
        String stock = StockGuest.identity(cache, StockGuest.Flavour.CLOUD);
        String kernel = custom.identity();
        return stock == null || kernel == null ? null : stock + kernel;
    }
}
