package io.queztl.runner.boot;

import io.queztl.api.spec.Guest;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.guests.debian.DebianImage;
import io.queztl.guests.debian.DebianStart;
import io.queztl.guests.debian.FirstBootArchive;
import io.queztl.guests.kernel.OwnKernel;
import io.queztl.guests.oci.DiskKernel;
import io.queztl.guests.oci.RootDisk;
import io.queztl.guests.stock.StockGuest;
import io.queztl.images.disk.ImageFormat;
import io.queztl.linux.Terminal;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.ShareConfig.Protocol;
import io.queztl.vmm.config.VmConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A full Debian guest: a disk, and either that disk's kernel or the user's. A {@code --persist}
 * disk boots with its own initramfs, which its user may have changed; so does a disk whose kernel
 * command line is extended.
 */
public final class DebianGuest {
    private static final String COMMAND_LINE = "root=/dev/vda%s ro net.ifnames=0 ";

    private final Home home;
    private final Guest.Debian debian;
    private final GuestDevices devices;
    private final String shares;
    private final Terminal.@Nullable Size terminal;

    /**
     * @param terminal the size of the terminal that the guest's console is on, or null
     */
    DebianGuest(
            Home home,
            Guest.Debian debian,
            GuestDevices devices,
            Terminal.@Nullable Size terminal) {
        this.home = home;
        this.debian = debian;
        this.devices = devices;
        shares = devices.shares();
        this.terminal = terminal;
    }

    /**
     * Creates the root disk and the initramfs.
     *
     * @param config the VM without them and without a kernel
     * @param progress receives a line for each slow step
     */
    VmConfig prepare(VmConfig config, TempFiles files, Consumer<String> progress)
            throws IOException {
        CacheFolder cache = CacheFolder.of(home);
        Path folder = files.folder();
        OwnKernel own = ownKernel();
        DiskConfig disk = disk(cache, files, progress);
        Path initrd = folder.resolve("first");
        if (devices.prebooted()) {
            FirstBootArchive.write(initrd);
        } else {
            FirstBootArchive.write(initrd, debian.firstBoot(), shares, terminal);
        }
        devices.addGpuDriver(home, initrd);
        Path kernel;
        int number;
        if (own != null) {
            kernel = own.kernel();
            number = DiskKernel.partition(disk);
            byte[] busybox = Files.readAllBytes(StockGuest.obtain(cache, progress).busybox());
            FirstBootArchive.appendInit(initrd, busybox, Map.of(), Map.of());
        } else if (Preboot.usesQueztlInit(debian)) {
            DebianStart start = DebianStart.copy(disk, folder, this::fits);
            kernel = start.kernel();
            number = start.partition();
            FirstBootArchive.appendInit(initrd, start.busybox(), start.first(), start.later());
        } else {
            DiskKernel found = kernel(disk, folder);
            kernel = found.kernel();
            number = found.partition();
            if (found.initrd() != null) {
                FirstBootArchive.append(initrd, found.initrd());
            }
        }
        // Disks of earlier versions have no partitions.
        String partition = number == 0 ? "" : "" + number;
        List<DeviceConfig> all = new ArrayList<>();
        all.add(disk);
        all.addAll(config.devices());
        if (terminal != null) {
            progress.accept(
                    "starting Debian; a prompt appears when it is up, and Ctrl-A x stops it");
        }
        return config.withKernel(kernel)
                .withInitrd(initrd)
                .withUnpackInitrd(true)
                .withCommandLine(COMMAND_LINE.formatted(partition) + config.commandLine())
                .withDevices(all);
    }

    /** Returns the settings to send to a pre-booted guest; null for other guests. */
    byte @Nullable [] settings() throws IOException {
        return devices.prebooted()
                ? FirstBootArchive.runSettings(
                        debian.firstBoot(), shares, terminal, devices.agent())
                : null;
    }

    /** Returns the user's kernel, or null to boot that of the disk. */
    private @Nullable OwnKernel ownKernel() {
        OwnKernel own = GuestKernel.custom(home, debian.linux());
        if (own != null && !own.has("CONFIG_CGROUPS")) {
            throw new CommandException(
                    ErrorCode.BAD_KERNEL,
                    "kernel '%s' has no control groups, which Debian's systemd needs; add --kernel"
                                    .formatted(own.name())
                            + " stock.");
        }
        return own;
    }

    /** Picks the disk's newest kernel; within one version, the cloud kernel. */
    private DiskKernel kernel(DiskConfig disk, Path folder) {
        DiskKernel kernel = DiskKernel.newest(disk, folder, this::fits);
        if (kernel == null && devices.uses(Protocol.NINEP)) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "disk '%s' was made by an earlier version and has no kernel with 9P; omit --share"
                                    .formatted(debian.persist())
                            + " or create a new disk with another name.");
        }
        return kernel != null ? kernel : DiskKernel.copy(disk, folder, line -> {});
    }

    /** Whether a kernel has the required drivers: the cloud kernel lacks 9P and DRM. */
    private boolean fits(String kernel) {
        return devices.flavour() == StockGuest.Flavour.CLOUD || !kernel.contains("-cloud-");
    }

    private DiskConfig disk(CacheFolder cache, TempFiles files, Consumer<String> progress)
            throws IOException {
        if (devices.root() instanceof DiskConfig root) {
            return root;
        }
        String persist = debian.persist();
        if (persist == null) {
            return files.rootDisk(files.hasRootDisk() ? files.folder() : image(cache, progress));
        }
        if (Files.exists(RootDisk.persistentFile(persist, home))) {
            return RootDisk.persistent(persist, home);
        }
        Path image = image(cache, progress);
        return RootDisk.persistent(image, ImageFormat.RAW, persist, home);
    }

    private static Path image(CacheFolder cache, Consumer<String> progress) {
        return DebianImage.obtain(cache, progress).disk();
    }
}
