package io.queztl.vmm.snapshot;

import io.queztl.linux.HostFile;
import io.queztl.linux.LinuxException;
import io.queztl.linux.SparseCopy;
import io.queztl.machine.memory.Backing;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The memory of a saved machine: the file {@code memory}, and over it what each later snapshot has
 * changed, {@code memory.1} and so on.
 */
final class SavedMemory implements AutoCloseable {
    private static final int CHUNK = 1 << 20;

    private final HostFile file;
    private final List<MemoryChanges> changes;

    private SavedMemory(HostFile file, List<MemoryChanges> changes) {
        this.file = file;
        this.changes = changes;
    }

    /** What a file of it is called; 0 for the lowest. */
    static String name(int change) {
        return change == 0 ? "memory" : "memory." + change;
    }

    /**
     * Opens its files.
     *
     * @param count of the changes
     * @throws IOException if one of them is missing or damaged, with the end of an error message
     */
    static SavedMemory open(Path folder, int count) throws IOException {
        List<MemoryChanges> changes = new ArrayList<>();
        String name = name(0);
        HostFile file = null;
        try {
            file = HostFile.open(folder.resolve(name).toString(), true);
            for (int i = 1; i <= count; i++) {
                name = name(i);
                changes.add(MemoryChanges.open(folder.resolve(name)));
            }
            return new SavedMemory(file, changes);
        } catch (IOException | LinuxException e) {
            changes.forEach(MemoryChanges::close);
            if (file != null) {
                file.close();
            }
            throw SavedMachine.fault(folder.resolve(name), e);
        }
    }

    /** Returns the backing for a restored machine, which takes ownership of the files. */
    Backing.Copy backing() {
        return new Backing.Copy(file, changes);
    }

    long length() {
        return file.length();
    }

    /** Where there may be something else than zeros, at a position or behind it; or the end. */
    long next(long position) {
        return Math.min(backing().next(position), length());
    }

    /** Reads whole pages; what is behind the end is zero. */
    void read(long position, MemorySegment target) {
        long bytes = file.readAll(position, target);
        target.asSlice(bytes).fill((byte) 0);
        changes.forEach(each -> each.apply(position, target));
    }

    /** Reads all pages that hold something, in order. */
    void read(SparseCopy.Pages to) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment buffer = arena.allocate(CHUNK, PageRuns.PAGE);
            long bytes = length();
            for (long at = next(0) & -PageRuns.PAGE; at < bytes; ) {
                MemorySegment part = buffer.asSlice(0, Math.min(CHUNK, bytes - at));
                read(at, part);
                SparseCopy.pass(part, to, at);
                at = next(at + part.byteSize()) & -PageRuns.PAGE;
            }
        }
    }

    /**
     * The {@link MemoryChecksum} of all of it.
     *
     * @throws IOException if it cannot be read
     */
    int checksum() throws IOException {
        MemoryChecksum checksum = new MemoryChecksum();
        try {
            read(checksum);
        } catch (LinuxException | IllegalArgumentException e) {
            throw new IOException(e.getMessage(), e);
        }
        return checksum.value();
    }

    @Override
    public void close() {
        file.close();
        changes.forEach(MemoryChanges::close);
    }
}
