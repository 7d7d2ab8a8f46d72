package io.queztl.vmm.boot;

import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.SecondStage;
import io.queztl.vmm.boot.BootException.Code;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Where an initrd ended up.
 *
 * @param address its first guest-physical address; 0 if there is none
 * @param bytes its length
 */
record Initrd(long address, long bytes) {
    static final Initrd NONE = new Initrd(0, 0);

    private static final String ROLE = "initrd";
    private static final int MOST_PADDING = 4096;
    private static final Set<Integer> MINIX = Set.of(0x137f, 0x138f, 0x2468, 0x2478);
    private static final int CPIO_HEADER = 110;
    private static final String CPIO_TRAILER = "TRAILER!!!";
    private static final int CPIO_NAME_LIMIT = 4096;

    /**
     * Puts an initrd as high as possible between two addresses.
     *
     * @param floor end of what is loaded below
     * @param ceiling the initrd ends at or below this address
     */
    static Initrd load(Path file, boolean unpack, GuestMemory memory, long floor, long ceiling) {
        try (Arena arena = Arena.ofConfined()) {
            check(file, new Bytes(BootFile.map(ROLE, file, arena)));
        }
        if (!unpack) {
            long bytes = BootFile.size(ROLE, file);
            long address = place(file, bytes, floor, ceiling);
            BootFile.load(ROLE, file, bytes, memory, address);
            return new Initrd(address, bytes);
        }
        try (Arena arena = Arena.ofConfined()) {
            Bytes data = new Bytes(BootFile.map(ROLE, file, arena));
            List<MemorySegment> parts = unpack(file, data, Math.max(0, ceiling - floor), arena);
            long bytes = 0;
            for (MemorySegment part : parts) {
                bytes += part.byteSize();
            }
            long address = place(file, bytes, floor, ceiling);
            long at = address;
            for (MemorySegment part : parts) {
                memory.write(at, part);
                at += part.byteSize();
            }
            return new Initrd(address, bytes);
        }
    }

    /** Linux would panic over anything else, after a page of messages. */
    private static void check(Path file, Bytes data) {
        long at = 0;
        while (at < MOST_PADDING && data.has(at, 1) && data.u8(at) == 0) {
            at++;
        }
        // Linux skips zeros; what has a page of them or nothing else is left to it.
        boolean zeros = at == MOST_PADDING || !data.has(at, 1);
        boolean known = zeros || isCpio(data, at) || isFileSystem(data);
        if (!known && Compression.detect(data, at) == null) {
            throw new BootException(
                    Code.INITRD_DAMAGED,
                    "initrd %s is neither a cpio archive, compressed or not, nor a file system:"
                            + " use the initial RAM disk that belongs to the kernel",
                    file);
        }
    }

    /** An old kind of initrd: ext2 and its successors, minix, squashfs, cramfs or romfs. */
    private static boolean isFileSystem(Bytes data) {
        if (data.has(0x438, 2) && data.u16(0x438) == 0xef53) {
            return true;
        }
        if (data.has(0x410, 2) && MINIX.contains(data.u16(0x410))) {
            return true;
        }
        return data.has(0, 8)
                && (ascii(data, 0, 4).equals("hsqs")
                        || ascii(data, 0, 8).equals("-rom1fs-")
                        || data.i32(0) == 0x28cd3d45);
    }

    private static long place(Path file, long bytes, long floor, long ceiling) {
        long address = ceiling - bytes & -SecondStage.PAGE_SIZE;
        if (bytes > ceiling || address < floor) {
            throw tooBig(file, bytes, Math.max(0, ceiling - floor));
        }
        return address;
    }

    private static BootException tooBig(Path file, long bytes, long room) {
        return new BootException(
                Code.MEMORY_TOO_SMALL,
                "initrd %s needs %d bytes, but only %d are left after the kernel: give the guest"
                        + " more memory",
                file,
                bytes,
                room);
    }

    /**
     * Splits a file into uncompressed cpio archives, kept, and one compressed rest, unpacked: the
     * shape distributions use to put microcode first.
     */
    private static List<MemorySegment> unpack(Path file, Bytes data, long limit, Arena arena) {
        List<MemorySegment> parts = new ArrayList<>();
        long at = 0;
        while (isCpio(data, at)) {
            at = skipCpio(data, at);
        }
        if (at > 0) {
            parts.add(data.slice(0, at).segment());
        }
        if (at == data.size()) {
            return parts;
        }
        Compression compression = Compression.detect(data, at);
        if (compression == null) {
            // Not for us to judge: the kernel may know what it is.
            return List.of(data.segment());
        }
        try {
            MemorySegment rest = data.slice(at, data.size() - at).segment();
            parts.add(
                    Unpacker.unpack(
                            compression,
                            rest,
                            false,
                            4 * rest.byteSize(),
                            limit - Math.min(limit, at),
                            arena));
            return parts;
        } catch (Unpacker.UnpackException e) {
            if (e.tooBig()) {
                throw e.noRoom("initrd " + file);
            }
            throw new BootException(
                    e,
                    Code.INITRD_DAMAGED,
                    "initrd %s cannot be unpacked (%s, %s): rebuild it",
                    file,
                    compression,
                    e.reason());
        }
    }

    private static boolean isCpio(Bytes data, long at) {
        return data.has(at, CPIO_HEADER) && ascii(data, at, 5).equals("07070");
    }

    /** Where what follows a newc archive starts: after its trailer and the zeros that pad it. */
    private static long skipCpio(Bytes data, long start) {
        long at = start;
        while (data.has(at, CPIO_HEADER)) {
            long fileBytes = hex(data, at + 54);
            long nameBytes = hex(data, at + 94);
            if (fileBytes < 0 || nameBytes <= 0 || nameBytes > CPIO_NAME_LIMIT) {
                return data.size();
            }
            long contents = at + CPIO_HEADER + nameBytes + 3 & ~3L;
            boolean last =
                    data.has(at + CPIO_HEADER, nameBytes)
                            && ascii(data, at + CPIO_HEADER, (int) nameBytes - 1)
                                    .equals(CPIO_TRAILER);
            at = contents + fileBytes + 3 & ~3L;
            if (last) {
                while (data.has(at, 1) && data.u8(at) == 0) {
                    at++;
                }
                break;
            }
        }
        return Math.min(at, data.size());
    }

    /** Returns a file of the newc archive that the data starts with, or null. */
    static byte @Nullable [] find(Bytes data, String name) {
        for (long at = 0; isCpio(data, at); ) {
            long fileBytes = hex(data, at + 54);
            long nameBytes = hex(data, at + 94);
            long contents = at + CPIO_HEADER + nameBytes + 3 & ~3L;
            if (fileBytes < 0 || nameBytes <= 0 || !data.has(contents, fileBytes)) {
                break;
            }
            if (nameBytes == name.length() + 1L
                    && ascii(data, at + CPIO_HEADER, name.length()).equals(name)) {
                return data.copy(contents, Math.toIntExact(fileBytes));
            }
            at = contents + fileBytes + 3 & ~3L;
        }
        return null;
    }

    private static String ascii(Bytes data, long at, int bytes) {
        return new String(data.copy(at, bytes), StandardCharsets.ISO_8859_1);
    }

    /** Eight hexadecimal digits, or -1. */
    private static long hex(Bytes data, long at) {
        long value = 0;
        for (int i = 0; i < 8; i++) {
            int digit = Character.digit(data.u8(at + i), 16);
            if (digit < 0) {
                return -1;
            }
            value = value << 4 | digit;
        }
        return value;
    }
}
