package io.queztl.images.disk;

import io.queztl.linux.Reasons;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;

/**
 * Some units of an image as they were at one instant, for a reader of any speed. A write to a unit
 * that has not been read yet first moves the old content to a temporary file. So, unlike with a
 * {@link MomentCopy}, writers never wait for the reader, and several views can be open at once.
 *
 * <p>If that file cannot be written, the view fails and the write goes ahead.
 */
public final class FrozenImage implements DiskUnits {
    /** The temporary file leaves this much space to the guest's own writes. */
    private static final long RESERVE_BYTES = 64 << 20;

    private static final int UNITS_PER_SPACE_CHECK = 64;

    /** How long new writes wait for those in progress, in the first attempt and in the last. */
    private static final long FIRST_MILLIS = 4;

    private static final long LAST_MILLIS = 1024;

    /**
     * What to freeze of an image.
     *
     * @param since the {@link #stamp} of an earlier view; null if there is none
     * @param baseline without a valid stamp, the view selects all that may differ from this
     */
    public record Request(
            CopyBeforeWrite image, @Nullable String since, MigratableImage.Baseline baseline) {}

    private final CopyBeforeWrite image;
    private final ChangeLog log;
    private final Path folder;
    private final boolean incremental;
    private final int since;
    private final BitSet selected;
    private long size;
    private String stamp = "";

    // guarded by this
    /** Selected units that are neither read nor preserved. */
    private final BitSet live = new BitSet();

    private final BitSet preserved = new BitSet();
    private final byte[] buffer = new byte[UNIT];
    private @Nullable FileChannel file;
    private long preservedCount;
    private @Nullable String failure;

    private FrozenImage(Request request, Path folder) throws IOException, InterruptedException {
        this.folder = folder;
        image = request.image();
        if (!(image.image instanceof MigratableImage stored)
                || stored.size() > MigratableImage.MAX_BYTES) {
            throw new ImageException("the changes of a disk of this kind or size cannot be logged");
        }
        if (!image.isLogged()) {
            withoutWrites(List.of(image), image::log);
        }
        log = image.log();
        int known = log.generationOf(request.since());
        incremental = known >= 0;
        // The scan runs beside the guest; the log has the units that change meanwhile.
        since = incremental ? known : log.ended();
        selected = incremental ? new BitSet() : stored.differingUnits(request.baseline());
    }

    /**
     * Freezes images at one instant, at which no write to any of them is in progress. Reads and
     * vCPUs continue.
     *
     * @param folder for the temporary files
     * @param atInstant takes other state of that instant, quickly
     * @throws ImageException if a write does not finish
     */
    public static List<FrozenImage> freeze(List<Request> requests, Path folder, Runnable atInstant)
            throws IOException, InterruptedException {
        List<FrozenImage> views = prepare(requests, folder);
        freeze(views, atInstant);
        return views;
    }

    /** Does the slow first half of a freeze, which reads the images' tables. */
    public static List<FrozenImage> prepare(List<Request> requests, Path folder)
            throws IOException, InterruptedException {
        List<FrozenImage> views = new ArrayList<>();
        for (Request request : requests) {
            views.add(new FrozenImage(request, folder));
        }
        return views;
    }

    /** Fixes the instant of views from {@link #prepare}. */
    public static void freeze(List<FrozenImage> views, Runnable atInstant)
            throws IOException, InterruptedException {
        withoutWrites(
                views.stream().map(view -> view.image).toList(),
                () -> {
                    atInstant.run();
                    views.forEach(FrozenImage::begin);
                });
    }

    private static void withoutWrites(List<CopyBeforeWrite> images, Runnable task)
            throws ImageException, InterruptedException {
        for (long millis = FIRST_MILLIS; millis <= LAST_MILLIS; millis *= 2) {
            List<Lock> held = new ArrayList<>();
            try {
                for (CopyBeforeWrite each : images) {
                    if (!each.exclusive().tryLock(millis, TimeUnit.MILLISECONDS)) {
                        break;
                    }
                    held.add(each.exclusive());
                }
                if (held.size() == images.size()) {
                    task.run();
                    return;
                }
            } finally {
                held.forEach(Lock::unlock);
            }
            Thread.sleep(millis);
        }
        throw new ImageException("a write to one of its disks does not finish");
    }

    private synchronized void begin() {
        size = image.size();
        log.addWrittenAfter(since, selected);
        stamp = log.cut();
        live.or(selected);
        log.views.add(this);
    }

    /** Identifies the content: a later view has the same stamp if nothing was written. */
    public String stamp() {
        return stamp;
    }

    /** Returns whether the selected units are those written since the request's stamp. */
    public boolean incremental() {
        return incremental;
    }

    @Override
    public long size() {
        return size;
    }

    @Override
    public BitSet units() {
        return (BitSet) selected.clone();
    }

    /** Saves what is still needed of some units, which are about to be written; never throws. */
    synchronized void preserve(int first, int last) {
        try {
            for (int unit = live.nextSetBit(first);
                    unit >= 0 && unit <= last;
                    unit = live.nextSetBit(unit)) {
                if (DiskUnits.read(image, size, unit, buffer)) {
                    save(unit);
                }
                live.clear(unit);
            }
        } catch (IOException | RuntimeException e) {
            end(
                    "cannot keep the old content of a disk in %s: %s"
                            .formatted(folder, Reasons.withFile(e)));
        }
    }

    private void save(int unit) throws IOException {
        if (preservedCount++ % UNITS_PER_SPACE_CHECK == 0
                && folder.toFile().getUsableSpace() < RESERVE_BYTES) {
            throw new IOException("too little disk space");
        }
        if (file == null) {
            file =
                    FileChannel.open(
                            folder.resolve(".frozen-" + UUID.randomUUID()),
                            StandardOpenOption.CREATE_NEW,
                            StandardOpenOption.READ,
                            StandardOpenOption.WRITE,
                            StandardOpenOption.DELETE_ON_CLOSE);
        }
        ByteBuffer bytes = ByteBuffer.wrap(buffer);
        while (bytes.hasRemaining()) {
            file.write(bytes, (long) unit * UNIT + bytes.position());
        }
        preserved.set(unit);
    }

    @Override
    public synchronized boolean read(int unit, byte[] target) throws IOException {
        if (failure != null) {
            throw new ImageException(failure);
        }
        if (live.get(unit)) {
            boolean data = DiskUnits.read(image, size, unit, target);
            live.clear(unit);
            return data;
        }
        if (file == null || !preserved.get(unit)) {
            return false; // it was all zeros before it was written
        }
        ByteBuffer bytes = ByteBuffer.wrap(target);
        while (bytes.hasRemaining()) {
            if (file.read(bytes, (long) unit * UNIT + bytes.position()) < 0) {
                throw new EOFException("the old content of a disk is incomplete");
            }
        }
        return true;
    }

    private synchronized void end(String reason) {
        log.views.remove(this);
        live.clear();
        if (failure == null) {
            failure = reason;
        }
        try (FileChannel _ = file) {
            file = null;
        } catch (IOException e) {
            // The file has no name, and nothing in it is needed.
        }
    }

    @Override
    public void close() {
        end("the view of the disk is closed");
    }
}
