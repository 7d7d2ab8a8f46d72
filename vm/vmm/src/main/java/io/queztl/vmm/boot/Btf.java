package io.queztl.vmm.boot;

import io.queztl.machine.memory.GuestMemory;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;

/**
 * Reads the layouts of a kernel's structures from its BPF Type Format (Linux, {@code
 * Documentation/bpf/btf.rst}). Damaged data cause a {@link Bytes.TruncatedException}, or wrong
 * results.
 */
final class Btf {
    /**
     * The layout of a structure.
     *
     * @param offsets of its members, in bytes
     */
    record Struct(int bytes, Map<String, Integer> offsets) {}

    private static final int MAGIC = 0xeb9f;
    private static final int STRUCT = 4;

    /** Of the types; Debian's take 3 MiB. */
    private static final int MOST_BYTES = 64 << 20;

    /** Name, kind with the number of entries, and size. */
    private static final int TYPE_WORDS = 3;

    /** Name, type and offset. */
    private static final int MEMBER_WORDS = 3;

    /** For each kind: the words that follow a type once, and for each of its entries. */
    private static final int[] ONCE = {0, 1, 0, 3, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 1, 0, 0};

    private static final int[] EACH = {0, 0, 0, 0, 3, 3, 2, 0, 0, 0, 0, 0, 0, 2, 0, 3, 0, 0, 0, 3};

    private Btf() {}

    /** Returns the first structure of each name that the kernel has. */
    static Map<String, Struct> structs(Bytes btf, Set<String> names) {
        Map<String, Struct> found = new HashMap<>();
        if (btf.u16(0) != MAGIC || btf.u32(12) > MOST_BYTES) {
            return found;
        }
        long header = btf.u32(4);
        int[] types =
                btf.slice(header + btf.u32(8), btf.u32(12) & -Integer.BYTES)
                        .segment()
                        .toArray(GuestMemory.I32);
        Bytes strings = btf.slice(header + btf.u32(16), btf.u32(20));
        // Most names are ruled out without being read.
        long initials = 0;
        for (String name : names) {
            initials |= 1L << name.charAt(0);
        }

        for (int at = 0; at + TYPE_WORDS <= types.length && found.size() < names.size(); ) {
            int kind = types[at + 1] >>> 24 & 0x1f;
            if (kind >= ONCE.length) {
                break;
            }
            int end = at + TYPE_WORDS + ONCE[kind] + EACH[kind] * (types[at + 1] & 0xffff);
            if (kind == STRUCT
                    && end <= types.length
                    && (initials & 1L << strings.u8(types[at])) != 0
                    && names.contains(strings.text(types[at]))) {
                found.putIfAbsent(strings.text(types[at]), struct(types, at, end, strings));
            }
            at = end;
        }
        return found;
    }

    private static Struct struct(int[] types, int start, int end, Bytes strings) {
        Map<String, Integer> offsets = new HashMap<>();
        for (int at = start + TYPE_WORDS; at < end; at += MEMBER_WORDS) {
            // The upper byte has the width of a bit field.
            offsets.put(strings.text(types[at]), (types[at + 2] & 0xff_ffff) / Byte.SIZE);
        }
        return new Struct(types[start + 2], offsets);
    }
}
