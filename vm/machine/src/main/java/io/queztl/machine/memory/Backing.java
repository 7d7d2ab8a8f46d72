package io.queztl.machine.memory;

import io.queztl.linux.HostFile;
import io.queztl.linux.Mmap;
import io.queztl.linux.SparseCopy;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.List;

/** What guest memory is made of, and holds at the beginning. */
public sealed interface Backing {
    /** New memory, all zero. */
    record Fresh() implements Backing {}

    /**
     * The content of a file, which is read where the guest looks and never written: what the guest
     * writes is this VM's own. The files must stay as they are until the memory is closed.
     *
     * @param file taken over: closed with the memory
     * @param changes what lies over the content, from the lowest to the highest; taken over, too
     */
    record Copy(HostFile file, List<? extends Changes> changes) implements Backing, AutoCloseable {
        /** Copies the list. */
        public Copy {
            changes = List.copyOf(changes);
        }

        /** Whether that is enough for so much memory, and not too much. */
        boolean fits(long bytes) {
            return file.length() >= bytes && changes.stream().allMatch(each -> each.end() <= bytes);
        }

        MemorySegment map(long bytes, long reserved, Arena arena) {
            MemorySegment ram = Mmap.copy(file, 0, bytes, reserved, arena);
            changes.forEach(each -> each.show(ram));
            return ram;
        }

        /** Copies the whole content into an empty file. */
        void copyTo(HostFile to, long bytes) {
            SparseCopy.copy(file, 0, bytes, to);
            changes.forEach(each -> each.copyTo(to));
        }

        @Override
        public void close() {
            file.close();
            changes.forEach(Changes::close);
        }
    }

    /** Pages that hold something else than what is below them. */
    interface Changes extends AutoCloseable {
        /** Where the last of them ends, in bytes from the beginning of the memory. */
        long end();

        /** Puts them into a mapping that {@link Mmap#copy} has made. */
        void show(MemorySegment ram);

        /** Puts them into a file that has what is below them. */
        void copyTo(HostFile memory);

        @Override
        void close();
    }
}
