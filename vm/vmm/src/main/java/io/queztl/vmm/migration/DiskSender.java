package io.queztl.vmm.migration;

import static io.queztl.images.disk.MigratableImage.UNIT;

import io.queztl.images.disk.MigratableImage;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;

/** Tracks which units of the copied disks the target lacks, and sends them. */
final class DiskSender implements AutoCloseable {
    private static final int MAX_RUN = FrameType.MAX_DATA / UNIT;

    /** Units of zeros in one frame, at most: 256 MiB. */
    private static final int MAX_ZERO_RUN = 4096;

    private static final MemorySegment ZEROS = MemorySegment.ofArray(new byte[UNIT]);

    private record Copy(int index, MigratableImage image, BitSet pending) {}

    private final FrameStream stream;
    private final Pacer pacer;
    private final List<Copy> copies = new ArrayList<>();
    private final MemorySegment buffer = Arena.ofAuto().allocate(FrameType.MAX_DATA, RamPages.PAGE);
    private long pendingUnits;
    private long sentBytes;

    DiskSender(FrameStream stream, Pacer pacer) {
        this.stream = stream;
        this.pacer = pacer;
    }

    /** Describes the disks for the offer, and refuses a transfer that would lose data. */
    static List<OfferedDisk> offer(List<MigratableImage> images, List<DiskTransfer> transfers)
            throws MigrationException {
        if (images.size() != transfers.size()) {
            throw new IllegalArgumentException(
                    "%d transfers for %d disks".formatted(transfers.size(), images.size()));
        }
        List<OfferedDisk> disks = new ArrayList<>();
        for (MigratableImage image : images) {
            DiskTransfer transfer = transfers.get(disks.size());
            if (transfer == DiskTransfer.NONE
                    ? !image.readOnly()
                    : transfer != DiskTransfer.HAND_OVER && image.readOnly()) {
                throw new IllegalArgumentException(
                        "transfer %s does not fit disk %d".formatted(transfer, disks.size()));
            }
            if (transfer == DiskTransfer.HAND_OVER) {
                HandedOverFiles.checkInPlace(image);
            }
            disks.add(
                    new OfferedDisk(
                            transfer,
                            image.size(),
                            image.format(),
                            image.readOnly(),
                            !image.backingFiles().isEmpty(),
                            image.allocationUnit(),
                            image.discards()));
        }
        return disks;
    }

    /** Starts the logs of writes; all that differs from the target's empty images is pending. */
    void start(List<MigratableImage> images, List<OfferedDisk> disks) throws IOException {
        for (int i = 0; i < images.size(); i++) {
            MigratableImage.Baseline baseline = disks.get(i).transfer().baseline();
            if (baseline != null) {
                Copy copy = new Copy(i, images.get(i), new BitSet());
                copies.add(copy);
                copy.image.logWrites(true);
                copy.pending.or(copy.image.differingUnits(baseline));
            }
        }
        collect();
    }

    /** Adds the units that were written since the last call to the pending ones. */
    void collect() {
        pendingUnits = 0;
        for (Copy copy : copies) {
            copy.image.takeWritten(copy.pending);
            pendingUnits += copy.pending.cardinality();
        }
    }

    long pendingBytes() {
        return pendingUnits * UNIT;
    }

    long sentBytes() {
        return sentBytes;
    }

    /** Sends all pending units, and makes the target flush them while it receives the rest. */
    void send() throws IOException {
        if (pendingUnits == 0) {
            return;
        }
        for (Copy copy : copies) {
            for (int first = copy.pending.nextSetBit(0); first >= 0; ) {
                int end = copy.pending.nextClearBit(first);
                while (first < end) {
                    int units = sendRun(copy, first, end - first);
                    first += units;
                    pendingUnits -= units;
                    pacer.pace();
                }
                first = copy.pending.nextSetBit(end);
            }
            copy.pending.clear();
        }
        stream.signal(FrameType.DISK_FLUSH);
    }

    /** Sends some of the units from the first on, and returns how many. */
    private int sendRun(Copy copy, int first, int units) throws IOException {
        long offset = (long) first * UNIT;
        long left = copy.image.size() - offset;
        long span = Math.min(left, (long) Math.min(units, MAX_ZERO_RUN) * UNIT);
        long zeroes = copy.image.zeroRun(offset, span) / UNIT * UNIT;
        if (zeroes > 0) {
            stream.write(FrameType.DISK_ZEROES, fields(copy, offset).putLong(zeroes));
            return (int) (zeroes / UNIT);
        }
        int count = Math.min(units, MAX_RUN);
        MemorySegment run = buffer.asSlice(0, Math.min(left, (long) count * UNIT));
        copy.image.read(offset, run);
        for (long at = 0; at < run.byteSize(); at += UNIT) {
            long length = Math.min(UNIT, run.byteSize() - at);
            if (MemorySegment.mismatch(run, at, at + length, ZEROS, 0, length) < 0) {
                stream.write(FrameType.DISK_ZEROES, fields(copy, offset + at).putLong(length));
            } else {
                stream.write(
                        FrameType.DISK_DATA, fields(copy, offset + at), run.asSlice(at, length));
                sentBytes += length;
            }
        }
        return count;
    }

    private static ByteBuffer fields(Copy copy, long offset) {
        return FrameStream.fields().putInt(copy.index).putLong(offset);
    }

    /** Ends the logs. */
    @Override
    public void close() {
        copies.forEach(copy -> copy.image.logWrites(false));
    }
}
