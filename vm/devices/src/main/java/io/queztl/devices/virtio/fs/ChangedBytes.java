package io.queztl.devices.virtio.fs;

import io.queztl.linux.HostFile;
import io.queztl.linux.LinuxException;
import io.queztl.linux.Mmap;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;

/**
 * Writes the bytes in which two versions of a part of a file differ, and no others: another process
 * may be changing those at this very moment.
 */
final class ChangedBytes {
    /** For more runs of changed bytes, a mapping is quicker than a system call for each. */
    private static final int FEW_RUNS = 4;

    private static final long HIGH_BITS = 0x8080_8080_8080_8080L;
    private static final ValueLayout.OfLong LITTLE_LONG =
            ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
    private static final VarHandle WORD =
            MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

    final byte[] before;
    final byte[] after;

    ChangedBytes(int capacity) {
        before = new byte[capacity];
        after = new byte[capacity];
    }

    /**
     * Writes the changes in a part of the arrays, whose first byte is at an offset in the file.
     *
     * @param beforeWrite runs before each system call that writes
     */
    void write(HostFile file, long offset, int start, int end, Runnable beforeWrite) {
        int at = start;
        for (int runs = 0; (at = nextChanged(at, end)) < end; runs++) {
            if (runs == FEW_RUNS && store(file, offset, at, end)) {
                // Stores raise no inotify event, so one byte is written again.
                beforeWrite.run();
                file.writeCopy(offset + at, MemorySegment.ofArray(after).asSlice(at, 1));
                return;
            }
            for (int runEnd = nextUnchanged(at, end); at < runEnd; ) {
                MemorySegment run = MemorySegment.ofArray(after).asSlice(at, runEnd - at);
                beforeWrite.run();
                at += (int) file.writeCopy(offset + at, run);
            }
        }
    }

    private int nextChanged(int start, int end) {
        int equal = Arrays.mismatch(before, start, end, after, start, end);
        return equal < 0 ? end : start + equal;
    }

    private int nextUnchanged(int start, int end) {
        int at = start;
        while (at + Long.BYTES <= end && changedBytes(at) == HIGH_BITS) {
            at += Long.BYTES;
        }
        while (at < end && before[at] != after[at]) {
            at++;
        }
        return at;
    }

    /** Returns the high bit of each changed byte of a word. */
    private long changedBytes(int at) {
        long difference = (long) WORD.get(before, at) ^ (long) WORD.get(after, at);
        return ((difference & ~HIGH_BITS) + ~HIGH_BITS | difference) & HIGH_BITS;
    }

    /** Returns false if a mapping does not work; {@code write(2)} then reports any real error. */
    private boolean store(HostFile file, long offset, int start, int end) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment target = Mmap.forStores(file, offset + start, end - start, arena);
            for (int at = start; at < end; at += Twins.PAGE) {
                int length = Math.min(Twins.PAGE, end - at);
                store(target.asSlice(at - start, length), at, length);
            }
            return true;
        } catch (LinuxException | InternalError e) {
            return false;
        }
    }

    private void store(MemorySegment target, int start, int length) {
        int i = 0;
        for (; i + Long.BYTES <= length; i += Long.BYTES) {
            long changed = changedBytes(start + i);
            long word = (long) WORD.get(after, start + i);
            if (changed == HIGH_BITS) {
                target.set(LITTLE_LONG, i, word);
                continue;
            }
            for (; changed != 0; changed &= changed - 1) {
                int shift = Long.numberOfTrailingZeros(changed) & -Byte.SIZE;
                target.set(ValueLayout.JAVA_BYTE, i + shift / Byte.SIZE, (byte) (word >>> shift));
            }
        }
        for (; i < length; i++) {
            if (before[start + i] != after[start + i]) {
                target.set(ValueLayout.JAVA_BYTE, i, after[start + i]);
            }
        }
    }
}
