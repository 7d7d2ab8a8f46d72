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
 * The kernel of a disk, copied out of it.
 *
 * @param kernel its file
 * @param initrd its initial RAM disk, null if it has none
 * @param options its command line by the disk's boot loader
 * @param partition the number of the partition that it is on, 0 if the disk has none
 */
public record DiskKernel(Path kernel, @Nullable Path initrd, String options, int partition) {
    /**
     * Copies what a disk boots by default.
     *
     * @param folder where the files go
     * @param progress told what it is, a line each
     * @throws CommandException if the disk has none that is found
     */
    public static DiskKernel copy(DiskConfig disk, Path folder, Consumer<String> progress) {
        DiskKernel kernel = copy(disk, folder, BootDisk::kernels, progress);
        if (kernel == null) {
            throw new IllegalStateException("no kernel and no error");
        }
        return kernel;
    }

    /**
     * Copies the newest kernel of some kind, whatever the disk's boot loader says.
     *
     * @param wanted asked with the path of each
     * @return null if the disk has none
     */
    public static @Nullable DiskKernel newest(
            DiskConfig disk, Path folder, Predicate<String> wanted) {
        return copy(
                disk,
                folder,
                found ->
                        found.installed().stream()
                                .filter(kernel -> wanted.test(kernel.kernel()))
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
                            "booting %s of %s (%s)"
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

    /** What is read of a disk while that is open. */
    public interface Reading<T extends @Nullable Object> {
        /** Reads it. */
        T of(BootDisk disk) throws IOException;
    }

    /**
     * Opens a disk to read what it boots.
     *
     * @throws CommandException if that cannot be done
     */
    public static <T extends @Nullable Object> T read(DiskConfig disk, Reading<T> reading) {
        try (DiskImage image =
                Images.open(
                        disk.location(), disk.format(), new ImageOptions(true, disk.overlay()))) {
            return reading.of(BootDisk.read(image));
        } catch (DiskFormatException e) {
            throw new CommandException(
                    ErrorCode.BAD_KERNEL,
                    "no kernel can be taken out of the disk %s: %s; boot it with --firmware."
                            .formatted(disk.location(), e.getMessage()),
                    e);
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    FileFailure.sentence(
                            "the disk %s cannot be read".formatted(disk.location()), e),
                    e);
        }
    }

    private static CommandException none(DiskConfig disk, List<Volume> volumes) {
        String there =
                volumes.stream()
                        .map(v ->
                                v.shown()
                                        + (v.fileSystem().isEmpty()
                                                ? " is of no known kind"
                                                : " is " + v.fileSystem()))
                        .collect(Collectors.joining(", "));
        return new CommandException(
                ErrorCode.BAD_KERNEL,
                "no kernel is found on the disk %s, of which only ext4 is read (%s); boot it with"
                                .formatted(
                                        disk.location(),
                                        there.isEmpty() ? "it has no partition" : there)
                        + " --firmware.");
    }

    /** A text of the disk, for a terminal. */
    public static String printable(String text) {
        return text.replaceAll("[^ -~]", "?");
    }
}
