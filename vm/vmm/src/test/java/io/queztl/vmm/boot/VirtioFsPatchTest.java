package io.queztl.vmm.boot;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.machine.memory.GuestMemory;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The patch on an imitation of a kernel; {@code ShareTest} has it on Debian's. */
class VirtioFsPatchTest {
    private static final long PHYSICAL = 0x10_0000, VIRTUAL = 0xffff_ffff_8100_0000L;
    private static final int BYTES = 1 << 19;
    private static final int NOTIFY = 0x100, CALLER = 0x400, ENTRY = 0x1800, BANNER = 0x2000;
    private static final int OPERATIONS = 0x2100, MMAP = 0x510, WRITE = 0x550;
    private static final int BTF = 0x3000, TABLES = BYTES - 0x1000;

    private record Symbol(String name, int offset) {}

    private static final List<Symbol> SYMBOLS =
            List.of(
                    new Symbol("virtqueue_notify", NOTIFY),
                    new Symbol("virtqueue_disable_cb", 0x200),
                    new Symbol("virtio_fs_requests_done_work", 0x300),
                    new Symbol("virtio_fs_enqueue_req", CALLER),
                    new Symbol("fuse_file_ioctl", 0x500),
                    new Symbol("fuse_file_mmap", MMAP),
                    new Symbol("fuse_file_flock", 0x520),
                    new Symbol("locks_lock_inode_wait", 0x530),
                    new Symbol("invalidate_inode_pages2", 0x540),
                    new Symbol("fuse_file_write_iter", WRITE),
                    new Symbol("__entry_text_start", ENTRY),
                    new Symbol("linux_banner", BANNER),
                    new Symbol("fuse_file_operations", OPERATIONS),
                    new Symbol("fuse_dir_operations", OPERATIONS + 0x100),
                    new Symbol("fuse_file_vm_ops", OPERATIONS + 0x200),
                    new Symbol("__start_BTF", BTF),
                    new Symbol("page_offset_base", BYTES - 8),
                    new Symbol("virtio_fs_type", BYTES));

    private static final String STRUCTS =
            "virtqueue vdev index;virtio_device priv;virtio_fs vqs;virtio_fs_vq fud done_work;"
                    + "fuse_dev fc;fuse_conn active_background iq;fuse_iqueue reqctr;"
                    + "file f_inode f_mapping f_flags private_data;inode i_sb i_data;"
                    + "fuse_file open_flags;fuse_inode attr_version state;address_space i_pages;"
                    + "xarray xa_flags;kiocb ki_filp ki_flags;iov_iter iov_offset;"
                    + "super_block s_type;vm_area_struct vm_page_prot vm_file;"
                    + "file_operations mmap flock write_iter;vm_operations_struct mprotect";

    private final GuestMemory memory = new GuestMemory(2 << 20);

    @AfterEach
    void close() {
        memory.close();
    }

    private static byte[] ascii(String text) {
        return text.getBytes(StandardCharsets.ISO_8859_1);
    }

    private static ByteBuffer align(ByteBuffer b) {
        return b.position(b.position() + 7 & -8);
    }

    private static byte[] kernel(String version, String structs) {
        ByteBuffer b = ByteBuffer.allocate(BYTES).order(ByteOrder.LITTLE_ENDIAN);
        Arrays.fill(b.array(), 0x600, ENTRY, (byte) 0xcc);
        b.put(CALLER, (byte) 0xe8).putInt(CALLER + 1, NOTIFY - (CALLER + 5));
        b.put(BANNER, ascii("Linux version " + version));
        b.putLong(OPERATIONS + 16, VIRTUAL + MMAP).putLong(OPERATIONS + 32, VIRTUAL + WRITE);
        writeBtf(b, structs);
        writeSymbols(b.position(TABLES));
        return b.array();
    }

    private static void writeBtf(ByteBuffer b, String structs) {
        ByteArrayOutputStream strings = new ByteArrayOutputStream();
        b.position(BTF + 24);
        for (String struct : structs.split(";", -1)) {
            String[] names = struct.split(" ", -1);
            for (int i = 0; i < names.length; i++) {
                b.putInt(strings.size());
                b.putInt(i == 0 ? 4 << 24 | names.length - 1 : 0).putInt(64 * (i + 1));
                strings.writeBytes(ascii(names[i] + "\0"));
            }
        }
        int types = b.position() - (BTF + 24);
        b.put(strings.toByteArray()).position(BTF);
        b.putInt(0x1_eb9f).putInt(24).putInt(0).putInt(types).putInt(types).putInt(strings.size());
    }

    /** Each token is one character. */
    private static void writeSymbols(ByteBuffer b) {
        b.putLong(SYMBOLS.size());
        SYMBOLS.forEach(s -> b.put((byte) (s.name.length() + 1)).put(ascii("t" + s.name)));
        align(b).putLong(0);
        IntStream.range(0, 256).forEach(token -> b.putShort((short) Math.max(1, token)));
        IntStream.range(0, 256).forEach(token -> b.putShort((short) (2 * token)));
        SYMBOLS.forEach(s -> b.putInt(~s.offset));
        align(b).putLong(VIRTUAL);
        SYMBOLS.stream()
                .sorted(Comparator.comparing(Symbol::name))
                .forEach(s -> b.putShort((short) 0).put((byte) SYMBOLS.indexOf(s)));
    }

    /** Returns whether the kernel was patched; if not, it must be unchanged. */
    private boolean apply(byte[] kernel) {
        memory.write(PHYSICAL, kernel);
        boolean patched =
                VirtioFsPatch.apply(
                        new ElfKernel.Segment(0, BYTES, PHYSICAL, VIRTUAL, BYTES), memory);
        byte[] after = new byte[BYTES];
        memory.read(PHYSICAL, after, 0, BYTES);
        assertThat(Arrays.equals(kernel, after)).isEqualTo(!patched);
        return patched;
    }

    @Test
    void knownKernel_callsCodeInItsPadding() {
        assertThat(apply(kernel("6.12.1", STRUCTS))).isTrue();
        int target = CALLER + 5 + memory.read32(PHYSICAL + CALLER + 1);
        assertThat(target).isBetween(0x600, ENTRY);
        assertThat(memory.read32(PHYSICAL + target + 3)).as("offset of vdev").isEqualTo(16);
        for (int pointer : new int[] {16, 32, 0x100 + 24, 0x200 + 16}) {
            assertThat(memory.read64(PHYSICAL + OPERATIONS + pointer) - VIRTUAL)
                    .isBetween((long) target, (long) ENTRY);
        }
    }

    @Test
    void otherSeriesOrLayoutOrCode_staysAsItIs() {
        assertThat(apply(kernel("6.13.1", STRUCTS))).isFalse();
        assertThat(apply(kernel("6.12.1", STRUCTS.replace("fud", "device")))).isFalse();
        assertThat(apply(new byte[BYTES])).isFalse();

        byte[] twoCalls = kernel("6.12.1", STRUCTS);
        ByteBuffer.wrap(twoCalls)
                .order(ByteOrder.LITTLE_ENDIAN)
                .put(CALLER + 5, (byte) 0xe8)
                .putInt(CALLER + 6, NOTIFY - (CALLER + 10));
        assertThat(apply(twoCalls)).isFalse();

        byte[] locksDirectories = kernel("6.12.1", STRUCTS);
        locksDirectories[OPERATIONS + 0x100 + 24] = 1;
        assertThat(apply(locksDirectories)).isFalse();

        byte[] noRoom = kernel("6.12.1", STRUCTS);
        noRoom[ENTRY - 2000] = 0;
        assertThat(apply(noRoom)).isFalse();
    }

    @Test
    void damagedTables_throwNothing() {
        Random random = new Random(70);
        byte[] whole = kernel("6.12.1", STRUCTS);
        int refused = 0;
        for (int round = 0; round < 1000; round++) {
            byte[] kernel = whole.clone();
            int at = round % 2 == 0 ? BTF + random.nextInt(300) : TABLES + random.nextInt(1300);
            kernel[at] ^= (byte) random.nextInt(1, 256);
            refused += apply(kernel) ? 0 : 1;
        }
        assertThat(refused).isBetween(100, 900);
    }

    @Test
    void commandLine_decidesByItsLastWord() {
        assertThat(VirtioFsPatch.isWanted("quiet")).isFalse();
        assertThat(VirtioFsPatch.isWanted("quiet " + VirtioFsPatch.ON)).isTrue();
        assertThat(VirtioFsPatch.isWanted(VirtioFsPatch.ON + " " + VirtioFsPatch.OFF)).isFalse();
    }
}
