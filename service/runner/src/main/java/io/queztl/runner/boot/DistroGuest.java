package io.queztl.runner.boot;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.FileIdentity;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.guests.distro.Distro;
import io.queztl.guests.distro.DistroImage;
import io.queztl.guests.distro.DistroSeed;
import io.queztl.guests.oci.RootDisk;
import io.queztl.images.disk.ImageFormat;
import io.queztl.linux.Terminal;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.VmConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The guest of a distribution's cloud image: its root disk, its seed, and when it can be cached.
 */
public final class DistroGuest {
    private final Home home;
    private final Guest.Distro guest;
    private final TempFiles files;
    private final Consumer<String> progress;
    private @Nullable Path image;

    DistroGuest(Home home, Guest.Distro guest, TempFiles files, Consumer<String> progress) {
        this.home = home;
        this.guest = guest;
        this.files = files;
        this.progress = progress;
    }

    /**
     * Whether the guest's first boot is the same in each run. It has probed all its devices and
     * leased its address when it is saved, and the user's own data may do anything before that.
     */
    public static boolean isCacheable(VmSpec spec, Guest.Distro guest) {
        return Preboot.isPlainMachine(spec)
                && !guest.linux().cold()
                && !guest.linux().verbose()
                && guest.persist() == null
                && guest.cloudInit().userData() == null
                && Preboot.probesLater(spec)
                && spec.devices(DiskConfig.class).isEmpty()
                && spec.networks().isEmpty();
    }

    /**
     * Describes what a cached guest has seen of its image, seed and networks; null if the image is
     * not cached.
     */
    public static @Nullable String identity(Home home, VmSpec spec, Guest.Distro guest)
            throws IOException {
        Path disk = new DistroImage(Distro.named(guest.name()), home).cached();
        if (disk == null) {
            return null;
        }
        return "%s%s%nuser %s, commands %s%n%s%n"
                .formatted(
                        FileIdentity.of(disk),
                        guest.name(),
                        Json.write(guest.cloudInit().user()),
                        Json.write(guest.cloudInit().commands()),
                        spec.devices(NetConfig.class).stream()
                                .map(net -> net.forwarding(List.of()).link())
                                .toList());
    }

    /** Returns the cached image; the first call downloads it if that is due. */
    Path image() {
        if (image == null) {
            image =
                    new DistroImage(Distro.named(guest.name()), home)
                            .obtain(guest.pull(), progress);
        }
        return image;
    }

    /** Returns the root disk of a boot; only a new one needs the image. */
    DiskConfig rootDisk() throws IOException {
        String persist = guest.persist();
        if (persist == null) {
            return files.rootDisk(files.hasRootDisk() ? files.folder() : image());
        }
        return Files.exists(RootDisk.persistentFile(persist, home))
                ? RootDisk.persistent(persist, home)
                : RootDisk.persistent(image(), ImageFormat.RAW, persist, home);
    }

    /** Adds the root disk before the machine's devices, and the seed after them. */
    VmConfig withDisks(VmConfig config, DiskConfig root) throws IOException {
        Path seed = files.folder().resolve("seed.iso");
        DistroSeed.of(guest).write(seed);
        List<DeviceConfig> all = new ArrayList<>(config.devices());
        all.addFirst(root);
        all.add(
                new DiskConfig(
                        seed.toString(),
                        ImageFormat.RAW,
                        true,
                        Guest.Distro.SEED_SERIAL,
                        false,
                        false,
                        false));
        return config.withDevices(all);
    }

    /** Returns what the guest receives of this run; see {@link DistroSeed#settings}. */
    byte[] settings(GuestDevices devices, Terminal.@Nullable Size terminal, boolean restored) {
        String console = devices.terminal() ? "hvc0" : "ttyS0";
        List<String> consoles = devices.hasScreen() ? List.of(console, "tty1") : List.of(console);
        return DistroSeed.settings(guest, devices.shares(), consoles, terminal, restored);
    }
}
