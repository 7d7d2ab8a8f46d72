package io.queztl.guests.oci;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.images.bootdisk.BootDisk;
import io.queztl.images.bootdisk.InstalledKernel;
import io.queztl.images.bootdisk.Volume;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.images.partition.DiskFormatException;
import io.queztl.images.partition.Partition;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.FileFailure;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * A kernel copied from a disk.
 *
 * @param kernel the kernel file
 * @param initrd its initial RAM disk, or null
 * @param options its command line, from the disk's boot loader
 * @param partition the number of its partition, or 0 if the disk has none
 */
public record DiskKernel(Path kernel, @Nullable Path initrd, String options, int partition) {
    /**
     * Copies the disk's default kernel.
     *
     * @param folder receives the files
     * @param progress receives lines that describe the choice
     * @throws CommandException if no kernel is found
     */
    public static DiskKernel copy(DiskConfig disk, Path folder, Consumer<String> progress) {
        DiskKernel kernel = copy(disk, folder, BootDisk::kernels, progress);
        if (kernel == null) {
            throw new IllegalStateException("no kernel and no error");
        }
        return kernel;
    }

    /**
     * Copies the newest matching kernel, ignoring the disk's boot loader.
     *
     * @param filter selects a kernel by its path
     * @return null if none matches
     */
    public static @Nullable DiskKernel newest(
            DiskConfig disk, Path folder, Predicate<String> filter) {
        return copy(
                disk,
                folder,
                found ->
                        found.installed().stream()
                                .filter(kernel -> filter.test(kernel.kernel()))
                                .toList(),
                line -> {});
    }

    /**
     * The number of the partition with the system.
     *
     * @return 0 if the disk has no partitions
     */
    public static int partition(DiskConfig disk) {
        return read(
                disk,
                found -> {
                    if (found.installed().isEmpty()) {
                        throw none(disk, found.volumes());
                    }
                    return number(found.installed().getFirst());
                });
    }

    private static int number(InstalledKernel kernel) {
        Partition partition = kernel.volume().partition();
        return partition == null ? 0 : partition.number();
    }

    private interface Choice {
        List<InstalledKernel> of(BootDisk disk) throws IOException;
    }

    private static @Nullable DiskKernel copy(
            DiskConfig disk, Path folder, Choice choice, Consumer<String> progress) {
        return read(
                disk,
                found -> {
                    found.notes().forEach(note -> progress.accept(printable(note)));
                    if (found.kernels().isEmpty()) {
                        throw none(disk, found.volumes());
                    }
                    List<InstalledKernel> kernels = choice.of(found);
                    if (kernels.isEmpty()) {
                        return null;
                    }
                    InstalledKernel chosen = kernels.getFirst();
                    progress.accept(
                            "booting %s from %s (%s)"
                                    .formatted(
                                            printable(chosen.kernel()),
                                            chosen.volume().shown(),
                                            printable(chosen.title())));
                    Path kernel = folder.resolve("vmlinuz");
                    BootDisk.copyKernel(chosen, kernel);
                    Path initrd = chosen.initrds().isEmpty() ? null : folder.resolve("initrd");
                    if (initrd != null) {
                        BootDisk.copyInitrds(chosen, initrd);
                    }
                    return new DiskKernel(kernel, initrd, chosen.options(), number(chosen));
                });
    }

    /** Reads from a disk while it is open. */
    public interface Reading<T extends @Nullable Object> {
        /** Returns the result. */
        T of(BootDisk disk) throws IOException;
    }

    /**
     * Opens a disk to read its boot files.
     *
     * @throws CommandException if the disk cannot be read
     */
    public static <T extends @Nullable Object> T read(DiskConfig disk, Reading<T> reading) {
        try (DiskImage image =
                Images.open(
                        disk.location(), disk.format(), new ImageOptions(true, disk.overlay()))) {
            return reading.of(BootDisk.read(image));
        } catch (DiskFormatException e) {
            throw new CommandException(
                    ErrorCode.BAD_KERNEL,
                    "cannot extract a kernel from the disk %s: %s; boot it with --firmware."
                            .formatted(disk.location(), e.getMessage()),
                    e);
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    FileFailure.message("cannot read the disk %s".formatted(disk.location()), e),
                    e);
        }
    }

    private static CommandException none(DiskConfig disk, List<Volume> volumes) {
        String there =
                volumes.stream()
                        .map(v ->
                                v.shown()
                                        + (v.fileSystem().isEmpty()
                                                ? " has an unknown file system"
                                                : " is " + v.fileSystem()))
                        .collect(Collectors.joining(", "));
        return new CommandException(
                ErrorCode.BAD_KERNEL,
                "no kernel found on the disk %s; only ext4 is searched (%s); boot it with"
                                .formatted(
                                        disk.location(),
                                        there.isEmpty() ? "it has no partition" : there)
                        + " --firmware.");
    }

    /** Makes text from the disk safe to print on a terminal. */
    public static String printable(String text) {
        return text.replaceAll("[^ -~]", "?");
    }
}
