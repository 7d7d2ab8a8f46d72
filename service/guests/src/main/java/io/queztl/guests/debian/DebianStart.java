package io.queztl.guests.debian;

import io.queztl.guests.oci.DiskKernel;
import io.queztl.guests.stock.DiskModules;
import io.queztl.guests.stock.StockModules;
import io.queztl.images.bootdisk.BootDisk;
import io.queztl.images.bootdisk.InstalledKernel;
import io.queztl.images.partition.DiskFiles;
import io.queztl.images.partition.DiskFormatException;
import io.queztl.images.partition.Partition;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;

/**
 * The files that boot Queztl's Debian disk without the disk's own initramfs, which runs a separate
 * udev and takes as long as the kernel: the newest kernel, busybox and the disk drivers.
 *
 * @param kernel the kernel file
 * @param partition the number of its partition, or 0 if the disk has none
 * @param busybox a statically linked busybox
 * @param first modules for the agent's port, by name, in load order
 * @param later modules for the disk, by name, in load order
 */
public record DebianStart(
        Path kernel,
        int partition,
        byte[] busybox,
        Map<String, byte[]> first,
        Map<String, byte[]> later) {
    private static final String KERNEL = "vmlinuz-";
    private static final int MAX_BYTES = 16 << 20;

    /**
     * Copies the files from a disk.
     *
     * @param folder receives the kernel file
     * @param filter selects a kernel by its path
     */
    public static DebianStart copy(DiskConfig disk, Path folder, Predicate<String> filter) {
        return DiskKernel.read(disk, found -> copy(found, folder, filter));
    }

    private static DebianStart copy(BootDisk disk, Path folder, Predicate<String> filter)
            throws IOException {
        InstalledKernel newest =
                disk.installed().stream()
                        .filter(kernel -> filter.test(kernel.kernel()))
                        .findFirst()
                        .orElseThrow(() -> new DiskFormatException("it has no matching kernel"));
        DiskFiles files = Objects.requireNonNull(newest.volume().files());
        byte[] busybox = files.read("/bin/busybox", MAX_BYTES);
        if (busybox == null) {
            throw new DiskFormatException("it has no /bin/busybox");
        }
        Path kernel = folder.resolve("vmlinuz");
        BootDisk.copyKernel(newest, kernel);
        String path = newest.kernel();
        DiskModules modules =
                new DiskModules(files, path.substring(path.lastIndexOf(KERNEL) + KERNEL.length()));
        List<String> port = new ArrayList<>(StockModules.BUS);
        port.addAll(StockModules.CONSOLE);
        Map<String, byte[]> first = modules.of(port);
        Map<String, byte[]> later = modules.of(StockModules.DISK);
        later.keySet().removeAll(first.keySet());
        Partition partition = newest.volume().partition();
        return new DebianStart(
                kernel, partition == null ? 0 : partition.number(), busybox, first, later);
    }
}
