package io.queztl.vmm.builder;

import io.queztl.devices.virtio.block.VirtioBlock;
import io.queztl.devices.virtio.scsi.VirtioScsi;
import io.queztl.images.disk.CopyBeforeWrite;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.DiskMirror;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.images.disk.MigratableImage;
import io.queztl.images.disk.MirroredImage;
import io.queztl.images.disk.WatchedImage;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.FileFailure;
import io.queztl.vmm.config.VmException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** Makes the devices of {@code --disk} and {@code --cdrom}. */
final class Disks {
    private static final int MAX_QUEUES = 4;

    private final Board board;
    private final PciSlots slots;
    private final List<String> bootOrder = new ArrayList<>();

    Disks(Board board, PciSlots slots) {
        this.board = board;
        this.slots = slots;
    }

    /**
     * Adds one.
     *
     * @throws VmException if its image cannot be opened
     */
    void add(DiskConfig disk) {
        add(disk, board.images.size());
    }

    /** Adds one at an index among the disks. */
    void add(DiskConfig disk, int index) {
        MigratableImage stored = open(disk);
        board.images.add(index, stored);
        CopyBeforeWrite opened = new CopyBeforeWrite(stored);
        board.disks.add(index, new DiskCopies.Source(disk, opened));
        DiskImage watched = new WatchedImage(opened, board.peripherals.disks(), disk.overlay());
        String name = slots.name("disk");
        MirroredImage mirrored =
                new MirroredImage(
                        watched,
                        Integer.parseInt(name.substring("disk".length())),
                        () -> board.mirror);
        board.mirrored.add(index, mirrored);
        if (board.mirror instanceof DiskMirror mirror && mirrored.needsMirror()) {
            mirror.diskAdded();
        }
        DiskImage image =
                new MeteredImage(new LimitedImage(mirrored, board.limiter), name, board.meters);
        Closer closer = board.closer.add(new Closer());
        closer.add(() -> close(image, disk));
        if (disk.isDisc()) {
            slots.add(new VirtioScsi(name, board.memory, image), VirtioScsi.PCI_CLASS, closer);
            bootOrder.add("/pci@i0cf8/scsi@%x/channel@0/disk@0,0".formatted(slots.last()));
            return;
        }
        slots.add(
                new VirtioBlock(
                        name,
                        board.memory,
                        image,
                        disk.serial(),
                        Math.min(board.config.cpus(), MAX_QUEUES),
                        !disk.writeThrough()),
                VirtioBlock.PCI_CLASS,
                closer);
        // As Open Firmware names a disk behind a PCI function: what SeaBIOS and OVMF compare with.
        bootOrder.add("/pci@i0cf8/scsi@%x/disk@0,0".formatted(slots.last()));
    }

    /** What firmware tries to boot from, first to last. */
    List<String> bootOrder() {
        return List.copyOf(bootOrder);
    }

    private static void close(DiskImage image, DiskConfig disk) {
        try {
            image.close();
        } catch (IOException e) {
            throw new VmException(
                    VmException.Code.HOST,
                    "the guest's writes to the disk %s since its last flush are lost: %s."
                            .formatted(disk.location(), e.getMessage()),
                    e);
        }
    }

    private MigratableImage open(DiskConfig disk) {
        if (disk.snapshot()) {
            throw new IllegalStateException("no overlay was created for " + disk.location());
        }
        ImageOptions options = new ImageOptions(disk.readOnly(), disk.overlay());
        MigratableImage.Opener opener = () -> Images.open(disk.location(), disk.format(), options);
        IncomingMachine incoming = slots.isComplete() ? null : board.incoming;
        MigratableImage.Geometry detached =
                incoming == null ? null : incoming.detachedDisks().get(board.images.size());
        try {
            if (disk.format() == ImageFormat.RBD) {
                return Images.openRbd(
                        disk.location(), disk.readOnly(), board.peripherals.disks(), detached);
            }
            return detached == null
                    ? MigratableImage.open(opener)
                    : new MigratableImage(opener, detached);
        } catch (IOException e) {
            throw new VmException(
                    VmException.Code.HOST,
                    FileFailure.message("cannot open the disk %s".formatted(disk.location()), e),
                    e);
        }
    }
}
