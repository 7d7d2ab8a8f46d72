package io.queztl.vmm.builder;

import io.queztl.devices.firmware.Pflash;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Reasons;
import io.queztl.vmm.config.FirmwareConfig;
import io.queztl.vmm.config.VmException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The store for UEFI firmware variables: a user's file that one VM at a time has open, or no file.
 * A write is durable before the firmware continues.
 */
final class VariableStore implements Pflash.Store, AutoCloseable {
    /** Null without a file, and while the store is detached. */
    private @Nullable FileChannel channel; // guarded by this

    /** What the flash has stored, and the file has unless a write has failed. */
    private final byte[] content; // guarded by this

    /** Whether the file may differ from {@link #content}. */
    private boolean stale; // guarded by this

    private final @Nullable Path file;
    private volatile @Nullable DiskWatch watch;

    private VariableStore(@Nullable Path file, @Nullable FileChannel channel, byte[] content) {
        this.file = file;
        this.channel = channel;
        this.content = content;
    }

    /**
     * Opens the file, or makes it of the firmware's template.
     *
     * @param limit how many bytes there may be
     * @param detached leave the file alone until {@link #attach}
     * @throws VmException if that cannot be done
     */
    static VariableStore open(FirmwareConfig config, int limit, boolean detached) {
        Path template = config.variables();
        if (template == null) {
            return new VariableStore(null, null, new byte[0]);
        }
        byte[] fresh = FirmwareFile.read(template, limit);
        if (fresh.length == 0 || fresh.length % Pflash.BLOCK != 0) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "the variables file %s has %d bytes, which is not a multiple of 4 KiB."
                            .formatted(template, fresh.length));
        }
        Path file = config.keep();
        return file == null || detached ? new VariableStore(file, null, fresh) : open(file, fresh);
    }

    private static VariableStore open(Path file, byte[] fresh) {
        try {
            create(file, fresh);
            FileChannel channel =
                    FileChannel.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE);
            try {
                lock(file, channel);
                if (channel.size() != fresh.length) {
                    throw new VmException(
                            VmException.Code.CONFIGURATION,
                            ("the variables file %s has %d bytes, but this firmware needs %d; name"
                                            + " another file.")
                                    .formatted(file, channel.size(), fresh.length));
                }
                ByteBuffer bytes = ByteBuffer.allocate(fresh.length);
                while (bytes.hasRemaining() && channel.read(bytes, bytes.position()) >= 0) {}
                return new VariableStore(file, channel, bytes.array());
            } catch (IOException | VmException e) {
                channel.close();
                throw e;
            }
        } catch (IOException e) {
            throw new VmException(
                    VmException.Code.HOST,
                    "cannot open the variables file %s: %s.".formatted(file, Reasons.of(e)),
                    e);
        }
    }

    /** Makes the file whole or not at all, for this user only. */
    private static void create(Path file, byte[] fresh) throws IOException {
        if (!Files.exists(file)) {
            // If another VM creates the file first, the lock decides which VM gets it.
            DurableFiles.create(file, fresh);
        }
    }

    private static void lock(Path file, FileChannel channel) throws IOException {
        FileLock lock = null;
        try {
            lock = channel.tryLock();
        } catch (OverlappingFileLockException e) {
            // Another VM of this process has it.
        }
        if (lock == null) {
            throw new VmException(
                    VmException.Code.HOST,
                    "the variables file %s is in use by another VM; give each VM its own file."
                            .formatted(file));
        }
    }

    /** Sets the watch that is notified of failed writes. */
    void watch(DiskWatch disks) {
        watch = disks;
    }

    /** Closes and unlocks the file, for the target of a migration on this host. */
    synchronized void detach() throws IOException {
        close();
    }

    /**
     * Opens the file again, and updates it with what the flash has stored meanwhile.
     *
     * @throws VmException if it cannot be opened
     */
    synchronized void attach() {
        if (file != null && channel == null) {
            VariableStore opened = open(file, content);
            channel = opened.channel;
            stale = !Arrays.equals(opened.content, content);
            boolean _ = keep(content, 0, content.length);
        }
    }

    /** Whether the last write to the file has failed. */
    synchronized boolean stale() {
        return stale;
    }

    /** What the flash holds at first; empty if there is none. */
    synchronized byte[] content() {
        return content.clone();
    }

    @Override
    public synchronized boolean keep(byte[] flash, int start, int bytes) {
        // Each restore stores the whole flash; a migration's downtime has no time for the fsync.
        boolean same = Arrays.equals(flash, start, start + bytes, content, start, start + bytes);
        System.arraycopy(flash, start, content, start, bytes);
        FileChannel to = channel;
        if (to == null || same && !stale) {
            return true;
        }
        try {
            ByteBuffer range =
                    stale ? ByteBuffer.wrap(content) : ByteBuffer.wrap(content, start, bytes);
            long at = range.position();
            stale = true;
            while (range.hasRemaining()) {
                at += to.write(range, at);
            }
            to.force(false);
            stale = false;
            return true;
        } catch (IOException e) {
            DiskWatch told = watch;
            if (told != null) {
                told.failed(
                        new IOException(
                                "cannot write the variables file %s: %s"
                                        .formatted(file, Reasons.of(e)),
                                e));
            }
            return false;
        }
    }

    @Override
    public synchronized void close() throws IOException {
        FileChannel open = channel;
        channel = null;
        if (open != null) {
            open.close();
        }
    }
}
