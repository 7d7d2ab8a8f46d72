package io.queztl.linux;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/** Reads and copies files that are mostly holes, or zeros. */
public final class SparseCopy {
    private static final int PAGE = 4096;
    private static final long BUFFER = 1 << 20;
    private static final MemorySegment ZEROS = MemorySegment.ofArray(new byte[PAGE]);

    private SparseCopy() {}

    /** Takes what a file has. */
    @FunctionalInterface
    public interface Pages {
        /**
         * Takes the next pages that hold something.
         *
         * @param position of the first, from where the reading began
         * @param pages native memory that holds something else after the call; only at the end of
         *     the file no whole number of pages
         */
        void next(long position, MemorySegment pages);
    }

    /**
     * Copies a part of a file to the beginning of another. Pages that hold nothing but zeros are
     * left out: where the target had something, it keeps that.
     *
     * @return bytes written
     * @throws LinuxException when the kernel refuses, such as for want of room
     */
    public static long copy(HostFile from, long offset, long bytes, HostFile to) {
        long[] written = new long[1];
        read(
                from,
                offset,
                bytes,
                (position, pages) -> {
                    to.writeAll(position, pages);
                    written[0] += pages.byteSize();
                });
        return written[0];
    }

    /**
     * Gives a file that does not change another name. Across file systems, or without hard links,
     * that is a {@linkplain #copyFile copy}, which is deleted if it fails.
     */
    public static void linkOrCopy(Path file, Path name) throws IOException {
        try {
            Files.createLink(name, file);
            DataMap.copy(file, name);
        } catch (NoSuchFileException | FileAlreadyExistsException e) {
            throw e;
        } catch (UnsupportedOperationException | FileSystemException e) {
            try {
                copyFile(file, name);
            } catch (IOException failure) {
                Files.deleteIfExists(name);
                throw failure;
            }
        }
    }

    /** Copies a file that does not change to a new one, with its holes and modification time. */
    public static void copyFile(Path file, Path copy) throws IOException {
        Files.createFile(copy);
        DataMap map = new DataMap();
        try (HostFile from = HostFile.open(file.toString(), true);
                HostFile to = HostFile.open(copy.toString(), false)) {
            to.setLength(from.length());
            read(
                    from,
                    0,
                    from.length(),
                    (position, pages) -> {
                        to.writeAll(position, pages);
                        map.add(position, pages.byteSize());
                    });
        } catch (LinuxException e) {
            throw new IOException(e.getMessage(), e);
        }
        Files.setLastModifiedTime(copy, Files.getLastModifiedTime(file));
        map.store(copy);
    }

    /**
     * Reads the pages of a part of a file that hold something, in order.
     *
     * @throws LinuxException when the kernel refuses
     */
    public static void read(HostFile from, long offset, long bytes, Pages to) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment buffer = arena.allocate(BUFFER, PAGE);
            long end = offset + bytes;
            long at = from.nextData(offset);
            while (at >= 0 && at < end) {
                long hole = from.nextHole(at);
                // Where the file system's blocks are smaller, a page may be a hole in part.
                long pages = (hole - offset + PAGE - 1) / PAGE;
                long stop = hole <= at ? end : Math.min(end, offset + pages * PAGE);
                at -= (at - offset) % PAGE;
                while (at < stop) {
                    long n = from.readAll(at, buffer.asSlice(0, Math.min(BUFFER, stop - at)));
                    if (n == 0) {
                        return;
                    }
                    pass(buffer.asSlice(0, n), to, at - offset);
                    at += n;
                }
                at = at < end ? from.nextData(at) : end;
            }
        }
    }

    /**
     * Passes on those pages of a buffer that hold something.
     *
     * @param position of the first page
     */
    public static void pass(MemorySegment buffer, Pages to, long position) {
        long bytes = buffer.byteSize();
        long first = 0;
        for (long page = 0; page < bytes; page += PAGE) {
            long end = Math.min(page + PAGE, bytes);
            if (zeros(buffer, page, end)) {
                pass(buffer, first, page, to, position);
                first = end;
            }
        }
        pass(buffer, first, bytes, to, position);
    }

    /** Whether a part of a segment, a page or less, holds nothing but zeros. */
    public static boolean zeros(MemorySegment memory, long start, long end) {
        return MemorySegment.mismatch(memory, start, end, ZEROS, 0, end - start) < 0;
    }

    private static void pass(MemorySegment buffer, long first, long end, Pages to, long position) {
        if (first < end) {
            to.next(position + first, buffer.asSlice(first, end - first));
        }
    }
}
