package io.queztl.emulator.mmu;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT_UNALIGNED;
import static java.lang.foreign.ValueLayout.JAVA_LONG_UNALIGNED;
import static java.lang.foreign.ValueLayout.JAVA_SHORT_UNALIGNED;

import io.queztl.linux.Mmap;
import java.lang.foreign.MemorySegment;

/**
 * Accesses through a segment that spans the address space, for a JVM that denies or lacks the
 * memory access of {@code sun.misc.Unsafe}. C1 calls the segment's accessors, and C2 takes longer
 * to compile them.
 */
final class RawMemoryOfSegment extends RawMemory {
    private static final MemorySegment ALL = Mmap.addressSpace();

    private RawMemoryOfSegment() {}

    /** The return type keeps the verifier from loading this class where it is not used. */
    static RawMemory create() {
        return new RawMemoryOfSegment();
    }

    @Override
    public byte getByte(long address) {
        return ALL.get(JAVA_BYTE, address);
    }

    @Override
    public short getShort(long address) {
        return ALL.get(JAVA_SHORT_UNALIGNED, address);
    }

    @Override
    public int getInt(long address) {
        return ALL.get(JAVA_INT_UNALIGNED, address);
    }

    @Override
    public long getLong(long address) {
        return ALL.get(JAVA_LONG_UNALIGNED, address);
    }

    @Override
    public void putByte(long address, byte value) {
        ALL.set(JAVA_BYTE, address, value);
    }

    @Override
    public void putShort(long address, short value) {
        ALL.set(JAVA_SHORT_UNALIGNED, address, value);
    }

    @Override
    public void putInt(long address, int value) {
        ALL.set(JAVA_INT_UNALIGNED, address, value);
    }

    @Override
    public void putLong(long address, long value) {
        ALL.set(JAVA_LONG_UNALIGNED, address, value);
    }

    @Override
    public long get(long[] array, long offset) {
        return array[(int) ((offset - ARRAY) / Long.BYTES)];
    }
}
