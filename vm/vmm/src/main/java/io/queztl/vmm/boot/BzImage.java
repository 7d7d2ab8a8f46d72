package io.queztl.vmm.boot;

import io.queztl.machine.memory.GuestMemory;
import io.queztl.vmm.boot.BootException.Code;
import java.io.IOException;
import java.io.InputStream;
import java.io.RandomAccessFile;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** A Linux bzImage: its setup header and its payload (Linux documentation, arch/x86/boot.rst). */
final class BzImage {
    private static final int SECTOR = 512;
    private static final int BOOT_FLAG = 0xaa55;
    private static final int HEADER_MAGIC = 0x53726448; // "HdrS"
    private static final int HEADER_END_MAXIMUM = 0x290;

    /** The first protocol version that says where the payload is. */
    private static final int VERSION_WITH_PAYLOAD = 0x208;

    private static final int DEFAULT_SETUP_SECTORS = 4;

    /** The size the payload expands to; gzip has it in its format, the others get it appended. */
    private static final int SIZE_TRAILER = 4;

    private static final int MAX_UNPACKED = 256 << 20;
    private static final int MOST_OF_VERSION = 60;

    private final String name;
    private final Bytes file;
    private final int headerEnd;

    /** True if the file has a bzImage's magic numbers. */
    static boolean matches(Bytes file) {
        return file.has(0x1f1, 0x20)
                && file.u16(0x1fe) == BOOT_FLAG
                && file.i32(0x202) == HEADER_MAGIC;
    }

    /**
     * @param name what to call the file in messages
     * @throws BootException if the setup header is damaged or too old
     */
    BzImage(String name, Bytes file) {
        this.name = name;
        this.file = file;
        headerEnd = Math.min(0x202 + file.u8(0x201), HEADER_END_MAXIMUM);
        int version = file.u16(0x206);
        if (version < VERSION_WITH_PAYLOAD) {
            throw new BootException(
                    Code.KERNEL_FORMAT,
                    "kernel %s has boot protocol %d.%02d, older than 2.08: use a kernel of 2008 or"
                            + " later",
                    name,
                    version >> 8,
                    version & 0xff);
        }
        if (headerEnd < 0x250 || !file.has(0, headerEnd)) {
            throw damaged("its setup header ends too early");
        }
    }

    /** The setup header, from offset 0x1f1 on. */
    byte[] setupHeader() {
        return file.copy(0x1f1, headerEnd - 0x1f1);
    }

    /** What it says that it is, as far as that is plain text; empty if it says nothing. */
    private String version() {
        long at = file.u16(0x20e) + 0x200L;
        StringBuilder text = new StringBuilder();
        while (text.length() < MOST_OF_VERSION
                && file.has(at, 1)
                && file.u8(at) >= ' '
                && file.u8(at) < 0x7f) {
            text.append((char) file.u8(at++));
        }
        return text.toString().strip();
    }

    /** The longest command line it takes, in bytes without the NUL. */
    long commandLineLimit() {
        return file.u32(0x238);
    }

    /** The highest address an initrd may end at, inclusive. */
    long initrdAddressMaximum() {
        return file.u32(0x22c);
    }

    /**
     * Puts the kernel proper, an ELF file, into guest memory while it is unpacked.
     *
     * @throws BootException if it is damaged or does not fit
     */
    ElfKernel load(GuestMemory memory) {
        Bytes payload = payload();
        if (ElfKernel.matches(payload)) {
            ElfKernel elf = new ElfKernel(name, payload);
            elf.load(memory);
            return elf;
        }
        Compression compression = Compression.detect(payload, 0);
        if (compression == null) {
            String version = version();
            if (!version.isEmpty() && !Character.isDigit(version.charAt(0))) {
                throw new BootException(
                        Code.KERNEL_FORMAT,
                        "kernel %s has a Linux boot header but is %s: put it on a disk with a boot"
                                + " loader and boot that with --firmware",
                        name,
                        version);
            }
            throw new BootException(
                    Code.KERNEL_FORMAT,
                    "kernel %s has a payload in an unknown compression format: use its vmlinux"
                            + " instead",
                    name);
        }
        Loading loading = new Loading(memory);
        try {
            long size =
                    Unpacker.unpack(
                            compression,
                            packed(compression, payload),
                            true,
                            loading.limit,
                            loading);
            return loading.end(size);
        } catch (Unpacker.UnpackException e) {
            if (e.tooBig()) {
                throw e.noRoom("kernel " + name);
            }
            throw damaged(
                    "its %s payload cannot be unpacked: %s".formatted(compression, e.reason()));
        }
    }

    private long payloadStart() {
        int sectors = file.u8(0x1f1);
        return (long) SECTOR * ((sectors == 0 ? DEFAULT_SETUP_SECTORS : sectors) + 1)
                + file.u32(0x248);
    }

    private Bytes payload() {
        long start = payloadStart();
        long bytes = file.u32(0x24c);
        if (!file.has(start, bytes)) {
            throw damaged(
                    "its payload of %d bytes at 0x%x goes past its end at 0x%x"
                            .formatted(bytes, start, file.size()));
        }
        return file.slice(start, bytes);
    }

    private static MemorySegment packed(Compression compression, Bytes payload) {
        int trailer = compression == Compression.GZIP ? 0 : SIZE_TRAILER;
        return payload.slice(0, Math.max(0, payload.size() - trailer)).segment();
    }

    /** See {@link BootLoader#unpack}. */
    boolean writeUnpacked(Path target) throws IOException {
        Bytes payload = payload();
        Compression compression = Compression.detect(payload, 0);
        if (compression == null) {
            return false;
        }
        try (InputStream in =
                        compression.open(
                                new SegmentInputStream(packed(compression, payload)), true);
                RandomAccessFile out = new RandomAccessFile(target.toFile(), "rw")) {
            out.setLength(0);
            out.write(file.copy(0, (int) payloadStart()));
            byte[] chunk = new byte[Unpacker.CHUNK];
            int size = 0;
            for (int n; size < MAX_UNPACKED && (n = in.read(chunk)) >= 0; size += n) {
                out.write(chunk, 0, n);
            }
            out.seek(0x24c);
            out.writeInt(Integer.reverseBytes(size));
            return size < MAX_UNPACKED;
        }
    }

    /** Loads the ELF file as it comes out: in whole it would take its size once more. */
    private final class Loading implements Unpacker.Sink {
        private final GuestMemory memory;
        private final long limit;
        private @Nullable ElfKernel elf;

        Loading(GuestMemory memory) {
            this.memory = memory;
            limit = MemoryMap.lowRamEnd(memory);
        }

        @Override
        public void accept(MemorySegment chunk, long offset) {
            ElfKernel kernel = elf;
            if (kernel == null) {
                byte[] copy = chunk.toArray(GuestMemory.I8);
                Bytes start = new Bytes(MemorySegment.ofArray(copy));
                if (!ElfKernel.matches(start)) {
                    throw notElf();
                }
                kernel = new ElfKernel(name, start, Long.MAX_VALUE);
                kernel.place(memory);
                elf = kernel;
            }
            kernel.take(memory, chunk, offset);
        }

        ElfKernel end(long size) {
            ElfKernel kernel = elf;
            if (kernel == null) {
                throw notElf();
            }
            kernel.taken(size);
            return kernel;
        }
    }

    private BootException notElf() {
        return new BootException(
                Code.KERNEL_DAMAGED,
                "kernel %s has a payload that is not an ELF file: download or copy it again",
                name);
    }

    private BootException damaged(String what) {
        return new BootException(
                Code.KERNEL_DAMAGED,
                "kernel %s is damaged (%s): download or copy it again",
                name,
                what);
    }
}
