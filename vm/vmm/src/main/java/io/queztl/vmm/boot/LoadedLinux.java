package io.queztl.vmm.boot;

import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.SecondStage;
import io.queztl.vmm.layout.Layout;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * A Linux that {@link LinuxLoader} has put into memory, and that has not run yet. Its command line
 * and initramfs can change without the files that they came from.
 */
public final class LoadedLinux {
    // Fields of the setup header (Linux documentation, arch/x86/boot.rst).
    private static final long HEADER = Layout.BOOT_PARAMS + 0x202;
    private static final long RAMDISK_IMAGE = Layout.BOOT_PARAMS + 0x218;
    private static final long RAMDISK_SIZE = Layout.BOOT_PARAMS + 0x21c;
    private static final long CMDLINE_SIZE = Layout.BOOT_PARAMS + 0x238;
    private static final long PREF_ADDRESS = Layout.BOOT_PARAMS + 0x258;
    private static final long INIT_SIZE = Layout.BOOT_PARAMS + 0x260;

    private static final int MAGIC = 0x5372_6448;

    private final GuestMemory memory;

    private LoadedLinux(GuestMemory memory) {
        this.memory = memory;
    }

    /** Returns the Linux in a machine's power-on memory; null if it boots something else. */
    public static @Nullable LoadedLinux in(GuestMemory memory) {
        return memory.read32(HEADER) == MAGIC ? new LoadedLinux(memory) : null;
    }

    /** Returns the kernel command line. */
    public String commandLine() {
        byte[] bytes = new byte[Layout.COMMAND_LINE_BYTES];
        memory.read(Layout.COMMAND_LINE, bytes, 0, bytes.length);
        int length = 0;
        while (length < bytes.length && bytes[length] != 0) {
            length++;
        }
        return new String(bytes, 0, length, StandardCharsets.UTF_8);
    }

    /**
     * Replaces the kernel command line.
     *
     * @throws BootException if it is too long
     */
    public void commandLine(String line) {
        memory.write(Layout.COMMAND_LINE, BootLoader.commandLine(line, field(CMDLINE_SIZE)));
    }

    /** Gives the kernel all of {@link GuestMemory#bootBytes}, which may have grown. */
    public void rewriteMemoryMap() {
        LinuxLoader.writeMemoryMap(memory);
    }

    /** Returns a file of the initramfs's first archive; null if it is missing or compressed. */
    public byte @Nullable [] file(String name) {
        return Initrd.find(new Bytes(initrd()), name);
    }

    /**
     * Appends a cpio archive to the initramfs; its files replace those of the same names.
     *
     * @throws BootException if it does not fit above the kernel
     */
    public void append(byte[] archive) {
        MemorySegment before = initrd();
        long offset = before.byteSize() + 3 & ~3L;
        long bytes = offset + archive.length;
        long address = field(RAMDISK_IMAGE) + before.byteSize() - bytes & -SecondStage.PAGE_SIZE;
        if (address < Math.max(Layout.KERNEL_MINIMUM, field(PREF_ADDRESS) + field(INIT_SIZE))) {
            throw new BootException(
                    BootException.Code.MEMORY_TOO_SMALL,
                    "an initrd of %d bytes does not fit after the kernel: give the guest more memory",
                    bytes);
        }
        memory.write(address, before);
        memory.write32(address + before.byteSize(), 0); // the padding
        memory.write(address + offset, archive);
        memory.write32(RAMDISK_IMAGE, (int) address);
        memory.write32(RAMDISK_SIZE, (int) bytes);
    }

    /** It is in low RAM, where addresses are offsets. */
    private MemorySegment initrd() {
        return memory.ram().asSlice(field(RAMDISK_IMAGE), field(RAMDISK_SIZE));
    }

    private long field(long address) {
        return Integer.toUnsignedLong(memory.read32(address));
    }
}
