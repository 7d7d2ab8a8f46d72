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

        /** Returns where the next data or change is, from a position on; else the largest long. */
        public long next(long position) {
            long data = file.nextData(position);
            long next = data < 0 ? Long.MAX_VALUE : data;
            for (Changes each : changes) {
                next = Math.min(next, each.next(position));
            }
            return next;
        }

        /** Copies the content into a file, but for the ranges that {@link #next} skips. */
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

        /** Where the next one is, at a position or behind it; {@link Long#MAX_VALUE} for none. */
        long next(long position);

        /** Puts them into a mapping that {@link Mmap#copy} has made. */
        void show(MemorySegment ram);

        /** Puts them into a file that has what is below them. */
        void copyTo(HostFile memory);

        @Override
        void close();
    }
}
