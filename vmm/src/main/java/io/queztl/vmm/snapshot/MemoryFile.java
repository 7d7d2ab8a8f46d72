package io.queztl.vmm.snapshot;

import io.queztl.linux.HostFile;
import io.queztl.linux.LinuxException;
import io.queztl.linux.SparseCopy;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.BooleanSupplier;

/**
 * The file with a machine's memory: RAM, and the firmware's ROM behind it, as {@link
 * io.queztl.machine.memory.GuestMemory#ram} has them. Pages of zeros are holes, so that it takes as
 * much of the disk as the guest has used. Whoever restores it maps it: it is written once and never
 * changed.
 */
final class MemoryFile {
    private MemoryFile() {}

    /** Passes on the pages of a memory. */
    private interface Source {
        void read(SparseCopy.Pages to);
    }

    /**
     * Writes a file that does not exist yet.
     *
     * @param memory does not change meanwhile
     * @param durable have it on the disk; else it is given up if the thread is interrupted
     * @return its {@link MemoryChecksum}
     * @throws IOException if the host has no room for it
     */
    static int write(Path file, HostFile memory, boolean durable) throws IOException {
        return write(file, memory, durable, () -> false);
    }

    /**
     * The same.
     *
     * @param givenUp whether nobody needs it any more, which is asked again and again
     */
    static int write(Path file, HostFile memory, boolean durable, BooleanSupplier givenUp)
            throws IOException {
        long bytes = memory.length();
        BooleanSupplier over =
                () -> givenUp.getAsBoolean() || !durable && Thread.currentThread().isInterrupted();
        return write(file, bytes, to -> SparseCopy.read(memory, 0, bytes, to), durable, over);
    }

    /** Why a file that is given up is not whole. */
    static InterruptedIOException stopped() {
        return new InterruptedIOException("it was cancelled");
    }

    /** The same with what was saved already. */
    static int write(Path file, SavedMemory memory) throws IOException {
        return write(file, memory.length(), memory::read, true, () -> false);
    }

    private static int write(
            Path file, long bytes, Source memory, boolean durable, BooleanSupplier givenUp)
            throws IOException {
        Files.createFile(file);
        try (HostFile target = HostFile.open(file.toString(), false)) {
            target.setLength(bytes);
            MemoryChecksum checksum = new MemoryChecksum();
            memory.read((position, pages) -> {
                if (givenUp.getAsBoolean()) {
                    throw new UncheckedIOException(stopped());
                }
                checksum.next(position, pages);
                target.writeAll(position, pages);
            });
            if (durable) {
                target.sync();
            }
            return checksum.value();
        } catch (UncheckedIOException e) {
            throw e.getCause();
        } catch (LinuxException e) {
            throw new IOException(e.getMessage(), e);
        }
    }
}
