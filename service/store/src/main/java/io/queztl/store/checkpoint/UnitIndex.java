package io.queztl.store.checkpoint;

import io.queztl.images.disk.DiskUnits;
import io.queztl.linux.Sha256;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.BitSet;
import java.util.stream.IntStream;

/**
 * Says for 2,048 consecutive units of a part where each is stored, and what its hash is. It takes
 * one slot itself. An entry is a big-endian slot [8] and the start of the unit's SHA-256 [24].
 */
final class UnitIndex {
    static final int HASH_BYTES = 24;
    private static final int ENTRY_BYTES = Long.BYTES + HASH_BYTES;

    /** How many units an index covers. */
    static final int UNITS = DiskUnits.UNIT / ENTRY_BYTES;

    /** In place of a slot: the unit reads as the backing file, or as zeros without one. */
    static final int ABSENT = 0;

    /** In place of a slot: the unit reads as zeros, although there is a backing file. */
    static final int ZEROS = -1;

    private final ByteBuffer entries;

    /** Creates an index without units. */
    UnitIndex() {
        this(new byte[DiskUnits.UNIT]);
    }

    /** Takes over the bytes of a slot. */
    UnitIndex(byte[] bytes) {
        entries = ByteBuffer.wrap(bytes);
    }

    static byte[] hash(byte[] data) {
        return Arrays.copyOf(Sha256.of(data), HASH_BYTES);
    }

    private static int position(int unit) {
        return unit % UNITS * ENTRY_BYTES;
    }

    byte[] bytes() {
        return entries.array();
    }

    int slot(int unit) {
        return (int) entries.getLong(position(unit));
    }

    byte[] hash(int unit) {
        int start = position(unit) + Long.BYTES;
        return Arrays.copyOfRange(bytes(), start, start + HASH_BYTES);
    }

    void set(int unit, int slot, byte[] hash) {
        entries.putLong(position(unit), slot).put(position(unit) + Long.BYTES, hash);
    }

    /** Adds the units that are not absent to a set. */
    void addUnits(int number, BitSet units) {
        for (int i = 0; i < UNITS; i++) {
            if (slot(i) != ABSENT) {
                units.set(number * UNITS + i);
            }
        }
    }

    /** Adds the slots of its units to a set. */
    void addSlots(BitSet slots) {
        for (int i = 0; i < UNITS; i++) {
            if (slot(i) > 0) {
                slots.set(slot(i));
            }
        }
    }

    boolean isEmpty() {
        return IntStream.range(0, UNITS).allMatch(unit -> slot(unit) == ABSENT);
    }
}
