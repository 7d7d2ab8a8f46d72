package io.queztl.vmm.snapshot;

import io.queztl.linux.DataMap;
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
 * The file with a machine's memory: RAM followed by the firmware's ROM, laid out as in {@link
 * io.queztl.machine.memory.GuestMemory#ram}. All-zero pages are holes, so the file takes only as
 * much disk space as the guest has used. A restore maps the file, so it is written once and never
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
     * Writes the memory file from a host file; the write can be abandoned.
     *
     * @param givenUp polled to learn whether the save was abandoned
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

    /** Writes the memory file from memory that is already saved. */
    static int write(Path file, SavedMemory memory) throws IOException {
        return write(file, memory.length(), memory::read, true, () -> false);
    }

    private static int write(
            Path file, long bytes, Source memory, boolean durable, BooleanSupplier givenUp)
            throws IOException {
        Files.createFile(file);
        MemoryChecksum checksum = new MemoryChecksum();
        DataMap map = new DataMap();
        try (HostFile target = HostFile.open(file.toString(), false)) {
            target.setLength(bytes);
            memory.read((position, pages) -> {
                if (givenUp.getAsBoolean()) {
                    throw new UncheckedIOException(stopped());
                }
                checksum.next(position, pages);
                target.writeAll(position, pages);
                map.add(position, pages.byteSize());
            });
            if (durable) {
                target.sync();
            }
        } catch (UncheckedIOException e) {
            throw e.getCause();
        } catch (LinuxException e) {
            throw new IOException(e.getMessage(), e);
        }
        map.store(file);
        return checksum.value();
    }
}
