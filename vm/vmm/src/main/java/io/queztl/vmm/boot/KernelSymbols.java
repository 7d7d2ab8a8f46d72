package io.queztl.vmm.boot;

import io.queztl.machine.memory.GuestMemory;
import java.nio.charset.StandardCharsets;

/**
 * Finds the symbols that a loaded Linux exports to modules. Each has its name in {@code
 * __ksymtab_strings}, and an entry in the table before that: the distances to the symbol and to its
 * name, 32 bits each (Linux, {@code struct kernel_symbol}).
 *
 * @param constants the segment with the kernel's code and read-only data
 */
record KernelSymbols(GuestMemory memory, ElfKernel.Segment constants) {
    private static final int CHUNK = 1 << 18;

    /** Debian's tables and their names take less than a MiB. */
    private static final int TABLE_BYTES = 4 << 20;

    /** Returns the guest-physical address of a symbol; 0 if the kernel does not export it. */
    long find(String symbol) {
        String name = symbol + "\0";
        byte[] bytes = new byte[CHUNK + name.length()];
        long end = constants.physical() + constants.fileBytes();
        // The tables are near the end.
        for (long start = end - CHUNK; start >= constants.physical(); start -= CHUNK) {
            int length = (int) Math.min(bytes.length, end - start);
            memory.read(start, bytes, 0, length);
            String text = new String(bytes, 0, length, StandardCharsets.ISO_8859_1);
            for (int at = text.indexOf(name); at >= 0; at = text.indexOf(name, at + 1)) {
                long address = addressNamedAt(start + at);
                if (address != 0) {
                    return address;
                }
            }
        }
        return 0;
    }

    private long addressNamedAt(long name) {
        long lowest = Math.max(constants.physical() + Integer.BYTES, name - TABLE_BYTES);
        for (long at = (name & -Integer.BYTES) - Integer.BYTES; at >= lowest; at -= Integer.BYTES) {
            if (at + memory.read32(at) == name) {
                long entry = at - Integer.BYTES;
                return entry + memory.read32(entry);
            }
        }
        return 0;
    }
}
