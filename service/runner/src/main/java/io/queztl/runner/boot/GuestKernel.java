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

/** Finds the kernel for guests that bring none: one that the user has built, or Debian's. */
public final class GuestKernel {
    private GuestKernel() {}

    /** Returns the user's kernel, or null for Debian's. */
    public static @Nullable OwnKernel custom(Home home, Guest.Linux linux) {
        return KernelStore.of(home).find(linux.kernel());
    }

    /** Whether a guest runs Queztl's script that fills and mounts shares at boot. */
    static boolean mountsShares(Guest guest) {
        return guest instanceof Guest.Kernel kernel
                ? kernel.initrd() == null && kernel.exec() != null
                : linux(guest) != null || guest instanceof Guest.Distro;
    }

    /** Returns a guest's kernel options; null if it brings its own kernel or is restored. */
    public static Guest.@Nullable Linux linux(Guest guest) {
        return switch (guest) {
            case Guest.Stock stock -> stock.linux();
            case Guest.Image image -> image.linux();
            case Guest.Debian debian -> debian.linux();
            default -> null;
        };
    }

    /** Chooses the protocol for shares: virtio-fs if the guest's kernel is known to support it. */
    static Protocol protocol(Home home, Guest guest) {
        Guest.Linux linux = linux(guest);
        if (linux == null) {
            return guest instanceof Guest.Distro ? Protocol.VIRTIOFS : Protocol.NINEP;
        }
        OwnKernel custom = custom(home, linux);
        boolean has =
                custom == null
                        || (Files.exists(custom.config())
                                        || !StockModules.has(custom.folder(), StockModules.SHARE))
                                && StockModules.has(custom.folder(), StockModules.VIRTIO_FS);
        return has ? Protocol.VIRTIOFS : Protocol.NINEP;
    }

    /**
     * Returns kernel, busybox and modules, and fetches them if necessary.
     *
     * @param flavour which of Debian's kernels has the drivers; a user's kernel has no modules
     * @param progress receives a line for each slow step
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
     * Returns a text that changes when a file of {@link #obtain} does, without reading the files.
     *
     * @return null if they have not been fetched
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
