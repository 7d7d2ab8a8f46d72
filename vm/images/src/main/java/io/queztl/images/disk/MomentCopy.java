package io.queztl.images.disk;

import io.queztl.linux.Reasons;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * A point-in-time copy of an image, written while the image changes.
 *
 * <pre>
 *   prepared ──begin──▶ at work ──▶ whole
 *       └───────close───────┴──close, an error──▶ given up, its files deleted
 * </pre>
 *
 * <p>It is a qcow2. If the image is read-only or an overlay, the unchanging file is linked beside
 * the copy, which is an overlay of it. For a chain of overlays, the copy has the content of all of
 * them. It can also be an overlay of an earlier copy. Where the host can clone files, nothing is
 * copied, and writers to the image wait for the clone. One thread at a time may use a copy.
 */
public final class MomentCopy implements AutoCloseable {
    private final CopyBeforeWrite origin;
    private final CopyFiles files;
    private final OldContent content;
    private final Thread thread;
    private volatile @Nullable String failure;

    MomentCopy(CopyBeforeWrite origin, CopyFiles files, OldContent content) {
        this.origin = origin;
        this.files = files;
        this.content = content;
        if (files.shareable()) {
            content.hold();
        }
        // Start the thread now and let it wait: starting can be slow, and begin() must be fast.
        thread = Thread.ofPlatform().daemon().name("queztl-disk-copy").start(this::run);
    }

    /** The moment that the copy is of. No request to the image may be at work. */
    public void begin() {
        origin.begin(content);
    }

    /**
     * Waits until a copy that has begun is whole and on the disk.
     *
     * @throws ImageException if it cannot be; the end of an error message that says why
     */
    public void await() throws ImageException, InterruptedException {
        thread.join();
        String why = failure;
        if (why != null) {
            throw new ImageException(why);
        }
    }

    /**
     * Makes the image track changes since the moment of this copy, for {@link
     * CopyBeforeWrite#copyTo(java.nio.file.Path, java.nio.file.Path)}. The copy must be complete.
     */
    public void keep() {
        origin.keep(content);
    }

    private void run() {
        try {
            long size = content.awaitBegin();
            content.release(files.share(origin.image));
            try (DiskImage copy = files.create(size)) {
                write(content, copy);
            }
            files.complete();
        } catch (IOException | RuntimeException | OutOfMemoryError e) {
            failure = Reasons.withFile(e);
            content.stop(Reasons.withFile(e));
            // At once: it may have taken the room that the image itself now waits for.
            files.delete();
        }
        origin.forget(content);
    }

    private static void write(OldContent old, DiskImage copy) throws IOException {
        try {
            for (OldContent.Piece piece = old.next(); piece != null; piece = old.next()) {
                if (piece.data() == null) {
                    copy.writeZeroes(piece.offset(), piece.length(), true);
                } else {
                    copy.write(piece.offset(), piece.data().asSlice(0, piece.length()));
                }
                old.written(piece);
            }
        } catch (IOException | RuntimeException e) {
            // Before the copy is closed, which may take long.
            old.stop(Reasons.withFile(e));
            throw e;
        }
    }

    /** Gives a copy up that is not whole; returns when nothing is done for it any more. */
    @Override
    public void close() {
        content.stop("it was cancelled");
        boolean interrupted = false;
        while (thread.isAlive()) {
            try {
                thread.join();
            } catch (InterruptedException e) {
                interrupted = true;
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
