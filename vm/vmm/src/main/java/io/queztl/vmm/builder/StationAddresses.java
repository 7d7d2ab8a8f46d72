package io.queztl.vmm.builder;

import io.queztl.devices.net.MacAddress;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.RbdName;
import io.queztl.vmm.config.DiskConfig;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The Ethernet addresses of a VM's cards that have none configured. They are derived from the
 * location of the VM's first writable disk: no other VM uses that disk concurrently, and the system
 * on it may tie its settings to the first address it saw, as cloud-init does for netplan. A VM
 * without such a disk gets random addresses.
 */
public final class StationAddresses {
    private static final Path MACHINE = Path.of("/etc/machine-id");

    private final @Nullable String disk;
    private int count;

    /** Creates the addresses of a machine with these disks. */
    public StationAddresses(List<DiskConfig> disks) {
        disk =
                disks.stream()
                        .filter(each -> !each.readOnly() && each.format() != ImageFormat.NBD)
                        .findFirst()
                        .filter(each -> !each.snapshot())
                        .map(StationAddresses::place)
                        .orElse(null);
    }

    /** Returns a disk's path qualified by its host, since other hosts may share the network. */
    private static @Nullable String place(DiskConfig disk) {
        if (disk.format() == ImageFormat.RBD) {
            // The same from every host.
            return RbdName.parse(disk.location()).path();
        }
        try {
            Path file = Path.of(new File(disk.location()).getCanonicalPath());
            String machine =
                    Files.isReadable(MACHINE)
                            ? Files.readString(MACHINE, StandardCharsets.ISO_8859_1).strip()
                            : "";
            return machine + "\0" + file;
        } catch (IOException e) {
            return null;
        }
    }

    /** The next card's. */
    public MacAddress next() {
        int card = count++;
        return disk == null ? MacAddress.random() : MacAddress.of(disk + "\0" + card);
    }
}
