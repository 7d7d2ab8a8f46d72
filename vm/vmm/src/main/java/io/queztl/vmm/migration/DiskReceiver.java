package io.queztl.vmm.migration;

import static io.queztl.images.disk.MigratableImage.UNIT;

import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.MigratableImage;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.BitSet;
import java.util.List;

/** Writes the copied disks at the target, and flushes them while the rest of the stream arrives. */
final class DiskReceiver implements AutoCloseable {
    private final List<MigratableImage> images;
    private final List<OfferedDisk> offered;
    private final MemorySegment buffer = Arena.ofAuto().allocate(FrameType.MAX_DATA, RamPages.PAGE);
    private final Background flusher = new Background("queztl-migration-flush");

    /** The disks that were written since their last flush began. */
    private final BitSet unflushed = new BitSet();

    /** Checks that each image can take its disk, and grows it to the disk's size. */
    DiskReceiver(List<MigratableImage> images, List<OfferedDisk> offered) throws IOException {
        this.images = images;
        this.offered = offered;
        for (int i = 0; i < images.size(); i++) {
            prepare(i, images.get(i), offered.get(i));
        }
    }

    private void prepare(int index, MigratableImage image, OfferedDisk disk) throws IOException {
        MigratableImage.Baseline baseline = disk.transfer().baseline();
        if (image.readOnly() != disk.readOnly()) {
            throw new MigrationException("disk %d is read-only on one side only".formatted(index));
        }
        if (baseline != null) {
            boolean overlay = disk.overlay() && baseline != MigratableImage.Baseline.ZEROES;
            if (overlay == image.backingFiles().isEmpty()) {
                throw new MigrationException(
                        "disk %d must %s a backing file at the target"
                                .formatted(index, overlay ? "have" : "not have"));
            }
            checkEmpty(index, image);
            if (image.size() < disk.size()) {
                image.resize(disk.size());
            }
            // Its creator may not have made it durable.
            unflushed.set(index);
        }
        if (image.size() != disk.size()) {
            throw new MigrationException(
                    "disk %d has %d bytes at the source, but %d at the target"
                            .formatted(index, disk.size(), image.size()));
        }
    }

    /** The source omits what an empty image has, so other content would corrupt the disk. */
    private void checkEmpty(int index, MigratableImage image) throws IOException {
        BitSet units = image.differingUnits(MigratableImage.Baseline.BACKING);
        // A file system that cannot report holes makes all units of a raw image suspect.
        boolean empty = units.isEmpty() || image.backingFiles().isEmpty();
        MemorySegment zeros = MemorySegment.ofArray(new byte[UNIT]);
        for (int unit = units.nextSetBit(0);
                empty && unit >= 0;
                unit = units.nextSetBit(unit + 1)) {
            long length = Math.min(UNIT, image.size() - (long) unit * UNIT);
            image.read((long) unit * UNIT, buffer.asSlice(0, length));
            empty = MemorySegment.mismatch(buffer, 0, length, zeros, 0, length) < 0;
        }
        if (!empty) {
            throw new MigrationException(
                    "the image for disk %d is not empty at the target".formatted(index));
        }
    }

    void data(ByteBuffer payload) throws IOException {
        int index = payload.getInt();
        long offset = payload.getLong();
        MemorySegment data = buffer.asSlice(0, payload.remaining());
        writable(index, offset, data.byteSize())
                .write(offset, data.copyFrom(MemorySegment.ofBuffer(payload)));
    }

    void zeroes(ByteBuffer payload) throws IOException {
        int index = payload.getInt();
        long offset = payload.getLong();
        long length = payload.getLong();
        writable(index, offset, length).writeZeroes(offset, length, true);
    }

    private DiskImage writable(int index, long offset, long length) throws MigrationException {
        if (index < 0
                || index >= images.size()
                || offered.get(index).transfer().baseline() == null) {
            throw MigrationException.malformed(
                    "disk %d is not one that is copied".formatted(index));
        }
        if (offset < 0 || length <= 0 || length > offered.get(index).size() - offset) {
            throw MigrationException.malformed(
                    "%d bytes at %d are outside disk %d".formatted(length, offset, index));
        }
        unflushed.set(index);
        return images.get(index);
    }

    /** Starts to make what has arrived durable. */
    void startFlush() throws MigrationException {
        if (unflushed.isEmpty()) {
            return;
        }
        BitSet disks = (BitSet) unflushed.clone();
        unflushed.clear();
        flusher.start(() -> {
            for (int i = disks.nextSetBit(0); i >= 0; i = disks.nextSetBit(i + 1)) {
                images.get(i).flush();
            }
        });
    }

    /** Returns when all that has arrived is durable. */
    void flush() throws MigrationException {
        startFlush();
        flusher.await();
    }

    /** Waits for a flush in progress, so that the images can be closed. */
    @Override
    public void close() {
        flusher.finish();
    }
}
