package io.queztl.vmm.snapshot;

import static io.queztl.vmm.snapshot.PageRuns.PAGE;

import io.queztl.linux.HostFile;
import io.queztl.linux.LinuxException;
import io.queztl.linux.Mmap;
import io.queztl.linux.SparseCopy;
import io.queztl.machine.memory.Backing;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.BooleanSupplier;
import java.util.zip.CRC32C;

/**
 * A file with the pages of a machine's memory that differ from an earlier snapshot. Numbers are
 * big-endian:
 *
 * <pre>
 *   8 bytes     "QZPAGES" and 0
 *   4           version: 1
 *   4           number of runs
 *   4           CRC32C of the runs
 *   up to 4096  zeros
 *   4096 each   the pages, by address
 *   8 each      the runs, see PageRuns
 * </pre>
 *
 * <p>The file is written once and never changed: a restore maps long runs. Short ones are copied,
 * since a process has a limited number of mappings.
 */
final class MemoryChanges implements Backing.Changes {
    private static final long MAGIC = 0x515a_5041_4745_5300L;
    private static final int VERSION = 1;
    private static final int HEADER = Long.BYTES + 3 * Integer.BYTES;
    private static final int CHUNK = 1 << 20;

    /** Mappings for one file, at most; the kernel allows 65,530 in all. */
    private static final int MAX_MAPPED = 4096;

    /** A run of so many bytes is quicker mapped than copied. */
    private static final long MIN_MAPPED = 128 << 10;

    private final HostFile file;
    private final PageRuns runs;

    private MemoryChanges(HostFile file, PageRuns runs) {
        this.file = file;
        this.runs = runs;
    }

    // ---- writing

    /**
     * Writes a new file and syncs it to disk.
     *
     * @param memory must not change during the call
     * @param earlier the memory to compare with
     * @param givenUp polled to learn whether the save was abandoned
     * @return the {@link MemoryChecksum} of the whole memory
     * @throws IOException if the host is out of space
     */
    static int write(Path path, HostFile memory, SavedMemory earlier, BooleanSupplier givenUp)
            throws IOException {
        Files.createFile(path);
        try (HostFile target = HostFile.open(path.toString(), false);
                Arena arena = Arena.ofConfined()) {
            MemorySegment now = arena.allocate(CHUNK, PAGE);
            MemorySegment then = arena.allocate(CHUNK, PAGE);
            PageRuns runs = new PageRuns();
            MemoryChecksum checksum = new MemoryChecksum();
            long bytes = memory.length();
            for (long at = 0; ; at += CHUNK) {
                long data = memory.nextData(at);
                at = Math.min(data < 0 ? bytes : data, earlier.next(at)) & -PAGE;
                if (at >= bytes) {
                    break;
                }
                if (givenUp.getAsBoolean()) {
                    throw MemoryFile.stopped();
                }
                MemorySegment here = now.asSlice(0, Math.min(CHUNK, bytes - at));
                MemorySegment old = then.asSlice(0, here.byteSize());
                memory.readAll(at, here);
                earlier.read(at, old);
                SparseCopy.pass(here, checksum, at);
                compare(here, old, at, runs, target);
            }
            finish(runs, target, arena);
            return checksum.value();
        } catch (LinuxException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    /** Adds those pages of a chunk that differ from the old ones. */
    private static void compare(
            MemorySegment here, MemorySegment old, long position, PageRuns runs, HostFile target) {
        long bytes = here.byteSize();
        for (long at = differing(here, old, 0); at < bytes; ) {
            boolean zeros = SparseCopy.zeros(here, at, at + PAGE);
            long end = at + PAGE;
            long next = differing(here, old, end);
            while (next == end
                    && next < bytes
                    && SparseCopy.zeros(here, next, next + PAGE) == zeros) {
                end += PAGE;
                next = differing(here, old, end);
            }
            if (!zeros) {
                target.writeAll((runs.stored() + 1L) * PAGE, here.asSlice(at, end - at));
            }
            runs.add(position + at, position + end, zeros);
            at = next;
        }
    }

    /** The next page that differs, or the end. */
    private static long differing(MemorySegment here, MemorySegment old, long from) {
        long bytes = here.byteSize();
        long found =
                from >= bytes ? -1 : MemorySegment.mismatch(here, from, bytes, old, from, bytes);
        return found < 0 ? bytes : from + found & -PAGE;
    }

    private static void finish(PageRuns runs, HostFile target, Arena arena) {
        MemorySegment list = arena.allocate((long) runs.count() * PageRuns.BYTES + 1);
        MemorySegment content = list.asSlice(0, list.byteSize() - 1);
        runs.write(content.asByteBuffer());
        target.setLength((runs.stored() + 1L) * PAGE);
        target.writeAll((runs.stored() + 1L) * PAGE, content);
        CRC32C crc = new CRC32C();
        crc.update(content.asByteBuffer());
        // Last: what is cut off has no header.
        MemorySegment header = arena.allocate(HEADER);
        header.asByteBuffer()
                .putLong(MAGIC)
                .putInt(VERSION)
                .putInt(runs.count())
                .putInt((int) crc.getValue());
        target.writeAll(0, header);
        target.sync();
    }

    // ---- reading

    /**
     * Opens an untrusted file.
     *
     * @throws IOException if it cannot be used; the message is the end of an error message that
     *     says why
     */
    static MemoryChanges open(Path path) throws IOException {
        HostFile file = null;
        boolean done = false;
        try (Arena arena = Arena.ofConfined()) {
            file = HostFile.open(path.toString(), true);
            MemoryChanges changes = new MemoryChanges(file, runs(file, arena));
            done = true;
            return changes;
        } catch (LinuxException | IllegalArgumentException | ArithmeticException e) {
            throw new IOException(e.getMessage(), e);
        } finally {
            if (!done && file != null) {
                file.close();
            }
        }
    }

    private static PageRuns runs(HostFile file, Arena arena) throws IOException {
        MemorySegment header = arena.allocate(HEADER);
        ByteBuffer in = header.asByteBuffer();
        if (file.readAll(0, header) < HEADER || in.getLong() != MAGIC) {
            throw new IOException("it is not a file of memory pages");
        }
        int version = in.getInt();
        if (version != VERSION) {
            throw new IOException(
                    "it has format version %d, but this Queztl supports %d"
                            .formatted(version, VERSION));
        }
        long bytes = in.getInt() * (long) PageRuns.BYTES;
        long start = file.length() - bytes;
        if (bytes < 0 || start < PAGE || start % PAGE != 0) {
            throw new IOException("it is truncated");
        }
        PageRuns runs = new PageRuns();
        CRC32C crc = new CRC32C();
        MemorySegment buffer = arena.allocate(CHUNK);
        for (long done = 0; done < bytes; ) {
            MemorySegment part = buffer.asSlice(0, Math.min(CHUNK, bytes - done));
            done += file.readAll(start + done, part);
            crc.update(part.asByteBuffer());
            runs.read(part.asByteBuffer());
        }
        if ((int) crc.getValue() != in.getInt()) {
            throw new IOException("it is damaged: its checksum is wrong");
        }
        if ((runs.stored() + 1L) * PAGE != start) {
            throw new IOException("its size does not match its list of pages");
        }
        return runs;
    }

    @Override
    public long next(long position) {
        int run = runs.behind(position);
        return run == runs.count() ? Long.MAX_VALUE : Math.max(position, runs.start(run));
    }

    /** Puts them into a part of the memory that has what is below them, whole pages. */
    void apply(long position, MemorySegment pages) {
        long end = position + pages.byteSize();
        for (int i = runs.behind(position); i < runs.count() && runs.start(i) < end; i++) {
            long from = Math.max(position, runs.start(i));
            long to = Math.min(end, runs.end(i));
            MemorySegment part = pages.asSlice(from - position, to - from);
            if (runs.zeros(i)) {
                part.fill((byte) 0);
            } else {
                read(place(i) + from - runs.start(i), part);
            }
        }
    }

    private long place(int run) {
        return PAGE + runs.place(run);
    }

    private void read(long place, MemorySegment target) {
        if (file.readAll(place, target) < target.byteSize()) {
            throw new IllegalArgumentException("a file of memory changes was truncated");
        }
    }

    @Override
    public long end() {
        return runs.count() == 0 ? 0 : runs.end(runs.count() - 1);
    }

    @Override
    public void show(MemorySegment ram) {
        long mapped = MIN_MAPPED;
        while (longer(mapped) > MAX_MAPPED) {
            mapped *= 2;
        }
        Scattered pages = new Scattered(file, ram);
        for (int i = 0; i < runs.count(); i++) {
            long bytes = runs.end(i) - runs.start(i);
            MemorySegment part = ram.asSlice(runs.start(i), bytes);
            if (bytes >= mapped && runs.zeros(i)) {
                Mmap.discardCopy(part);
            } else if (bytes >= mapped) {
                Mmap.showCopy(part, file, place(i));
            } else if (runs.zeros(i)) {
                part.fill((byte) 0);
            } else {
                pages.add(place(i), runs.start(i), bytes);
            }
        }
        pages.read();
    }

    private int longer(long bytes) {
        int found = 0;
        for (int i = 0; i < runs.count(); i++) {
            if (runs.end(i) - runs.start(i) >= bytes) {
                found++;
            }
        }
        return found;
    }

    @Override
    public void copyTo(HostFile memory) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment buffer = arena.allocate(CHUNK, PAGE);
            for (int i = 0; i < runs.count(); i++) {
                long end = runs.end(i);
                boolean hole =
                        runs.zeros(i)
                                && memory.allocate(
                                        HostFile.PUNCH_HOLE, runs.start(i), end - runs.start(i));
                for (long at = runs.start(i); at < end && !hole; at += CHUNK) {
                    MemorySegment part = buffer.asSlice(0, Math.min(CHUNK, end - at));
                    apply(at, part);
                    memory.writeAll(at, part);
                }
            }
        }
    }

    @Override
    public void close() {
        file.close();
    }
}
