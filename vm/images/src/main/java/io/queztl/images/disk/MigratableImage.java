package io.queztl.images.disk;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * An image that can follow its VM to another process. For a copy it logs the units that are
 * written. For a hand-over of the file itself it can be detached, which closes and unlocks the
 * file, and attached again.
 *
 * <p>A unit is logged after it is written, so a reader that takes the log and then reads the units
 * misses nothing. {@link CopyBeforeWrite} must record it before.
 */
public final class MigratableImage implements DiskImage {
    /** Bytes of a unit of the log. */
    public static final int UNIT = 1 << 16;

    /** The size of the largest image that can be logged. */
    public static final long MAX_BYTES = (long) UNIT << 30;

    /** Bytes that one look at the tables covers at most; the guest's requests wait for it. */
    private static final long SCAN = 256L * UNIT;

    /** Opens the image. */
    @FunctionalInterface
    public interface Opener {
        /** Opens and locks it. */
        DiskImage open() throws IOException;
    }

    /** An image that can give up its lock and stay open, which is quicker than to open it again. */
    interface Lockable extends DiskImage {
        void lock() throws IOException;

        void unlock() throws IOException;
    }

    /** What a device must know of an image, even while it is detached. */
    public record Geometry(
            long size, ImageFormat format, boolean readOnly, int allocationUnit, boolean discards) {
        static Geometry of(DiskImage image) {
            return new Geometry(
                    image.size(),
                    image.format(),
                    image.readOnly(),
                    image.allocationUnit(),
                    image.discards());
        }
    }

    /** What an empty copy of the image reads as. */
    public enum Baseline {
        ZEROES,
        /** The image's own backing file. */
        BACKING,
        /** The lowest file in the image's chain. */
        BASE
    }

    private final Opener opener;
    private final Object logLock = new Object();
    private volatile @Nullable DiskImage attached;
    private @Nullable Lockable unlocked; // guarded by this
    private volatile Geometry geometry;
    private volatile @Nullable BitSet log; // changed under logLock

    /** Creates a detached image. */
    public MigratableImage(Opener opener, Geometry geometry) {
        this.opener = opener;
        this.geometry = geometry;
    }

    /** Opens an image. */
    public static MigratableImage open(Opener opener) throws IOException {
        DiskImage image = opener.open();
        MigratableImage opened = new MigratableImage(opener, Geometry.of(image));
        opened.attached = image;
        return opened;
    }

    /** Creates a detached image that is open already, and only lacks its lock. */
    static MigratableImage awaitingLock(Opener opener, Geometry geometry, Lockable image)
            throws IOException {
        checkSize(image, geometry);
        MigratableImage waiting = new MigratableImage(opener, geometry);
        waiting.unlocked = image;
        return waiting;
    }

    /** Flushes and closes the file; no request may be in flight. Requests fail afterwards. */
    public synchronized void detach() throws IOException {
        DiskImage image = attached;
        if (image != null) {
            // If this fails, the image stays open with what it could not write.
            image.flush();
            if (image instanceof Lockable lockable) {
                geometry = Geometry.of(image);
                attached = null;
                unlocked = lockable;
                lockable.unlock();
            } else {
                close();
            }
        }
    }

    /** Opens the file, unless it is open. */
    public synchronized void attach() throws IOException {
        if (attached != null) {
            return;
        }
        DiskImage image;
        if (unlocked == null) {
            image = opener.open();
        } else {
            unlocked.lock();
            image = unlocked;
            unlocked = null;
        }
        checkSize(image, geometry);
        attached = image;
    }

    /** Closes an image that is not of the expected size. */
    private static void checkSize(DiskImage image, Geometry geometry) throws IOException {
        long size = image.size();
        if (size != geometry.size()) {
            image.close();
            throw new ImageException(
                    "the image has %d bytes instead of %d".formatted(size, geometry.size()));
        }
    }

    /** The open image. */
    DiskImage stored() {
        return Objects.requireNonNull(attached, "the image is detached");
    }

    private DiskImage image() throws ImageException {
        DiskImage image = attached;
        if (image == null) {
            throw new ImageException("the image is closed");
        }
        return image;
    }

    private List<ImageFile> files() {
        List<ImageFile> files = new ArrayList<>();
        DiskImage layer = attached;
        while (layer instanceof Qcow2Image qcow2) {
            files.add(qcow2.file());
            layer = qcow2.backing();
        }
        if (layer instanceof RawImage raw) {
            files.add(raw.file());
        } else if (layer instanceof LayeredImage layered) {
            files.add(layered.file(0));
        }
        return files;
    }

    /** The format of its nearest backing file; null if it has none. */
    public @Nullable ImageFormat backingFormat() {
        DiskImage backing = attached instanceof Qcow2Image qcow2 ? qcow2.backing() : null;
        return backing == null ? null : backing.format();
    }

    /** The paths by which its backing files were opened, the nearest first. */
    public List<Path> backingFiles() {
        return files().stream().skip(1).map(ImageFile::path).toList();
    }

    /**
     * Returns a file of its chain that was deleted or replaced and so cannot be reopened, or null.
     */
    public @Nullable Path missingFile() {
        return files().stream()
                .filter(file -> !file.inPlace())
                .map(ImageFile::path)
                .findFirst()
                .orElse(null);
    }

    /** Starts an empty log of writes, or ends the log. */
    public void logWrites(boolean on) {
        synchronized (logLock) {
            log = on ? new BitSet() : null;
        }
    }

    /** Adds the units that were written since the last call to a set. */
    public void takeWritten(BitSet units) {
        synchronized (logLock) {
            BitSet written = Objects.requireNonNull(log);
            units.or(written);
            written.clear();
        }
    }

    private void written(long offset, long length) {
        if (log == null
                || length == 0
                || !ImageFile.inside(offset, length, Math.min(size(), MAX_BYTES))) {
            return;
        }
        synchronized (logLock) {
            BitSet written = log;
            if (written != null) {
                written.set((int) (offset / UNIT), (int) ((offset + length - 1) / UNIT) + 1);
            }
        }
    }

    /** Returns the units that may differ from a baseline, by the tables alone. */
    public BitSet differingUnits(Baseline baseline) throws IOException {
        DiskImage image = image();
        if (image instanceof RbdImage remote) {
            return remote.allocatedUnits();
        }
        BitSet units = new BitSet();
        long size = image.size();
        for (long at = 0; at < size; ) {
            long length = Math.min(SCAN, size - at);
            long same = sameRun(image, baseline, at, length);
            if (same == length) {
                at += length;
            } else if (same >= UNIT) {
                at += same / UNIT * UNIT;
            } else {
                units.set((int) (at / UNIT));
                at += UNIT;
            }
        }
        return units;
    }

    private static long sameRun(DiskImage image, Baseline baseline, long offset, long length)
            throws IOException {
        if (baseline == Baseline.ZEROES
                || !(image instanceof Qcow2Image top)
                || top.backing() == null) {
            return image.zeroRun(offset, length);
        }
        DiskImage below =
                baseline == Baseline.BASE ? top.lowest() : Objects.requireNonNull(top.backing());
        if (offset >= below.size()) {
            return top.zeroRun(offset, length);
        }
        return baseline == Baseline.BASE
                ? top.inherited(offset, length)
                : top.unallocated(offset, length);
    }

    @Override
    public long size() {
        DiskImage image = attached;
        return image == null ? geometry.size() : image.size();
    }

    @Override
    public ImageFormat format() {
        return geometry.format();
    }

    @Override
    public boolean readOnly() {
        return geometry.readOnly();
    }

    @Override
    public int allocationUnit() {
        return geometry.allocationUnit();
    }

    @Override
    public boolean discards() {
        return geometry.discards();
    }

    @Override
    public int blockSize() {
        DiskImage image = attached;
        return image == null ? DiskImage.super.blockSize() : image.blockSize();
    }

    @Override
    public boolean remote() {
        return geometry.format().remote();
    }

    @Override
    public void read(long offset, MemorySegment target) throws IOException {
        image().read(offset, target);
    }

    @Override
    public void read(long offset, ScatterList target) throws IOException {
        image().read(offset, target);
    }

    @Override
    public boolean readNow(long offset, ScatterList target) {
        DiskImage image = attached;
        return image != null && image.readNow(offset, target);
    }

    @Override
    public void write(long offset, MemorySegment source) throws IOException {
        try {
            image().write(offset, source);
        } finally {
            written(offset, source.byteSize());
        }
    }

    @Override
    public void write(long offset, ScatterList source) throws IOException {
        try {
            image().write(offset, source);
        } finally {
            written(offset, source.bytes());
        }
    }

    @Override
    public void discard(long offset, long length) throws IOException {
        try {
            image().discard(offset, length);
        } finally {
            written(offset, length);
        }
    }

    @Override
    public void writeZeroes(long offset, long length, boolean mayUnmap) throws IOException {
        try {
            image().writeZeroes(offset, length, mayUnmap);
        } finally {
            written(offset, length);
        }
    }

    @Override
    public void flush() throws IOException {
        image().flush();
    }

    @Override
    public void resize(long newSize) throws IOException {
        image().resize(newSize);
    }

    @Override
    public long zeroRun(long offset, long length) throws IOException {
        return image().zeroRun(offset, length);
    }

    @Override
    public @Nullable String deleted() {
        DiskImage image = attached;
        return image == null ? null : image.deleted();
    }

    @Override
    public ImageInfo info() throws IOException {
        return image().info();
    }

    @Override
    public synchronized void close() throws IOException {
        if (unlocked != null) {
            unlocked.close();
            unlocked = null;
        }
        DiskImage image = attached;
        if (image != null) {
            geometry = Geometry.of(image);
            attached = null;
            image.close();
        }
    }

    /** Whether its files are open. */
    public boolean isAttached() {
        return attached != null;
    }
}
