package io.queztl.images.disk;

import java.io.IOException;
import java.lang.foreign.MemorySegment;

/**
 * The image of a disk that a guest uses. A write that runs out of host space waits and is retried
 * for as long as the {@link ImageWatcher} allows; the watcher is notified of every failed request.
 * A resize fails immediately, because it does not come from a guest.
 */
public final class WatchedImage extends ForwardingImage {
    private interface Work {
        void run() throws IOException;
    }

    private static final long LOOK_NANOS = 5_000_000_000L;

    private final ImageWatcher watcher;
    private volatile boolean mayVanish;
    private volatile long looked = System.nanoTime();

    /**
     * @param image closed with this one
     * @param mayVanish whether its file may be deleted while it is in use
     */
    public WatchedImage(DiskImage image, ImageWatcher watcher, boolean mayVanish) {
        super(image);
        this.watcher = watcher;
        this.mayVanish = mayVanish || image.readOnly();
    }

    /** Tells once if the file is no longer there. */
    private void look() {
        long now = System.nanoTime();
        if (mayVanish || now - looked < LOOK_NANOS) {
            return;
        }
        looked = now;
        String left = image.deleted();
        if (left != null) {
            mayVanish = true;
            watcher.deleted(left);
        }
    }

    /** Does again what has failed, as long as it fails for want of room. */
    private void again(IOException first, Work work) throws IOException {
        IOException last = first;
        boolean waited = false;
        try {
            while (last instanceof NoRoomException full) {
                waited = true;
                if (!watcher.awaitRoom(full)) {
                    break;
                }
                try {
                    work.run();
                    return;
                } catch (IOException e) {
                    last = e;
                }
            }
        } finally {
            if (waited) {
                watcher.roomAwaited();
            }
        }
        watcher.failed(last);
        throw last;
    }

    @Override
    public void read(long offset, MemorySegment target) throws IOException {
        try {
            image.read(offset, target);
        } catch (IOException e) {
            watcher.failed(e);
            throw e;
        }
    }

    @Override
    public void read(long offset, ScatterList target) throws IOException {
        try {
            image.read(offset, target);
        } catch (IOException e) {
            watcher.failed(e);
            throw e;
        }
    }

    @Override
    public void write(long offset, MemorySegment source) throws IOException {
        try {
            image.write(offset, source);
        } catch (IOException e) {
            again(e, () -> image.write(offset, source));
        }
    }

    @Override
    public void write(long offset, ScatterList source) throws IOException {
        try {
            image.write(offset, source);
        } catch (IOException e) {
            again(e, () -> image.write(offset, source));
        }
    }

    @Override
    public void flush() throws IOException {
        try {
            image.flush();
        } catch (IOException e) {
            again(e, image::flush);
        }
        look();
    }

    @Override
    public void discard(long offset, long length) throws IOException {
        try {
            image.discard(offset, length);
        } catch (IOException e) {
            again(e, () -> image.discard(offset, length));
        }
    }

    @Override
    public void writeZeroes(long offset, long length, boolean mayUnmap) throws IOException {
        try {
            image.writeZeroes(offset, length, mayUnmap);
        } catch (IOException e) {
            again(e, () -> image.writeZeroes(offset, length, mayUnmap));
        }
    }
}
