package io.queztl.machine.memory;

import io.queztl.linux.Mmap;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.List;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The RAM of one VM: one mapping. The methods here are for devices and boot loaders (DMA): they go
 * through one bounded segment, check every address, record dirty pages and tell the accelerator
 * about written code. The software CPU translates by {@link SecondStage} and goes by host address,
 * cut by {@link #offsetMask}.
 */
public final class GuestMemory implements AutoCloseable {
    /** Writes of so many bytes and more have their pages provided first. */
    private static final long BULK = 1 << 20;

    /** Bytes below 4 GiB that may be RAM; PCI windows and APICs live above. */
    public static final long LOW_RAM_LIMIT = 0xC000_0000L;

    private static final long HIGH_RAM_START = 1L << 32;
    private static final long MAX_ROM = 16 << 20;

    /** Little-endian, unaligned layouts: what guest memory holds. */
    public static final ValueLayout.OfByte I8 = ValueLayout.JAVA_BYTE;

    /** 16 bits. */
    public static final ValueLayout.OfShort I16 =
            ValueLayout.JAVA_SHORT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

    /** 32 bits. */
    public static final ValueLayout.OfInt I32 =
            ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

    /** 64 bits. */
    public static final ValueLayout.OfLong I64 =
            ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

    private final Arena arena = Arena.ofShared();
    private final MemorySegment ram;
    private final @Nullable RamFile file;
    private final List<RamRegion> regions;
    private final SecondStage secondStage;
    private final long ramBytes;

    /** The RAM at address 0; the rest is at {@link #HIGH_RAM_START}. */
    private final long lowBytes;

    private volatile long bootBytes;
    private volatile LongConsumer plugWatcher = _ -> {};
    private volatile @Nullable Pins pins;
    private volatile CodeWatcher codeWatcher = page -> {};
    private volatile MappingWatcher mappingWatcher = (start, length) -> {};
    private volatile boolean unseenWrites;
    private volatile @Nullable Runnable unseenWatcher;

    /**
     * Maps RAM: below 3 GiB from address 0, the rest from 4 GiB.
     *
     * @param bytes size, a positive multiple of 4096
     * @throws io.queztl.linux.LinuxException when the host refuses that much
     * @throws IllegalArgumentException for a size that is not a positive multiple of 4096
     */
    public GuestMemory(long bytes) {
        this(bytes, LOW_RAM_LIMIT, 0, new Backing.Fresh());
    }

    /**
     * Maps RAM, and memory for ROM behind it, which ends at 4 GiB.
     *
     * @param bytes size of the RAM, a positive multiple of 4096
     * @param lowLimit where RAM below 4 GiB ends at most, at most {@link #LOW_RAM_LIMIT}
     * @param romBytes size of the ROM, a multiple of 4096, at most 16 MiB
     * @param backing what RAM and ROM hold at the beginning
     * @throws io.queztl.linux.LinuxException when the host refuses that much
     * @throws IllegalArgumentException for a size that is not such a multiple, or a backing that is
     *     too small
     */
    public GuestMemory(long bytes, long lowLimit, long romBytes, Backing backing) {
        if (bytes <= 0 || (bytes | lowLimit | romBytes) % SecondStage.PAGE_SIZE != 0) {
            throw new IllegalArgumentException("guest memory of " + bytes + " bytes");
        }
        if (lowLimit <= 0 || lowLimit > LOW_RAM_LIMIT || romBytes < 0 || romBytes > MAX_ROM) {
            throw new IllegalArgumentException("ROM of " + romBytes + " bytes");
        }
        ramBytes = bytes;
        bootBytes = bytes;
        long all = bytes + romBytes;
        file = Mmap.available() ? new RamFile(backing, all, reserved(all), arena) : null;
        ram = file == null ? arena.allocate(all, SecondStage.PAGE_SIZE) : file.ram();
        long low = Math.min(bytes, lowLimit);
        lowBytes = low;
        regions =
                low == bytes
                        ? List.of(new RamRegion(0, low, 0))
                        : List.of(
                                new RamRegion(0, low, 0),
                                new RamRegion(HIGH_RAM_START, bytes - low, low));
        RamRegion last = regions.getLast();
        long end = last.guestPhysical() + last.bytes();
        secondStage =
                new SecondStage(
                        Math.toIntExact(
                                (romBytes == 0 ? end : Math.max(end, HIGH_RAM_START))
                                        / SecondStage.PAGE_SIZE));
        for (RamRegion r : regions) {
            secondStage.map(r.guestPhysical(), r.bytes(), r.ramOffset(), false);
        }
        secondStage.map(HIGH_RAM_START - romBytes, romBytes, bytes, true);
    }

    /** The file that RAM and ROM are, or null on hosts that have no such files. */
    public @Nullable RamFile file() {
        return file;
    }

    /** Bytes of RAM, without ROM. */
    public long ramBytes() {
        return ramBytes;
    }

    /** Bytes of RAM that the guest has when it boots; it may plug the rest later. */
    public long bootBytes() {
        return bootBytes;
    }

    /** Sets {@link #bootBytes}; before a kernel is loaded. */
    public void bootBytes(long bytes) {
        bootBytes = Math.min(bytes, ramBytes);
    }

    /** The guest-physical address at which {@link #bootBytes} end. */
    public long bootEnd() {
        return address(bootBytes - 1) + 1;
    }

    /**
     * Announces that the guest may use the RAM below an address. An accelerator need not provide
     * RAM beyond {@link #bootEnd} before that.
     */
    public void plugUpTo(long guestPhysical) {
        plugWatcher.accept(guestPhysical);
    }

    /** Sets what is notified of {@link #plugUpTo}. */
    public void plugWatcher(LongConsumer watcher) {
        plugWatcher = watcher;
    }

    /** The ROM, which the guest cannot write; empty if there is none. */
    public MemorySegment rom() {
        return ram.asSlice(ramBytes);
    }

    /**
     * Puts other memory behind guest-physical pages, as a chipset does that hides RAM under ROM.
     * DMA is not affected: it reaches the RAM of {@link #regions}. To be called by a device that a
     * vCPU accesses, or while no vCPU runs: that vCPU sees the change at its next instruction, the
     * others soon after.
     *
     * @param guestPhysical first address, a multiple of 4096, within what the second stage covers
     * @param bytes a multiple of 4096
     * @param ramOffset offset in {@link #ram()} of what is to be there, or -1 for nothing, so that
     *     accesses go to devices
     * @param readOnly whether writes are dropped
     */
    public void remap(long guestPhysical, long bytes, long ramOffset, boolean readOnly) {
        secondStage.remapping(guestPhysical + bytes);
        secondStage.map(guestPhysical, bytes, ramOffset, readOnly);
        mappingWatcher.remapped(guestPhysical, bytes);
    }

    /** Sets the watcher that is notified of {@link #remap}. */
    public void mappingWatcher(MappingWatcher watcher) {
        mappingWatcher = watcher;
    }

    /**
     * The size of the host address range that an offset masked by {@link #offsetMask} can reach.
     */
    private static long reserved(long bytes) {
        return (Long.highestOneBit(bytes - 1) << 1) + SecondStage.PAGE_SIZE;
    }

    /**
     * A mask for offsets of up to 8 bytes' accesses past the bounds of {@link #ram}: what it lets
     * through is RAM or inaccessible. On hosts where no addresses can be reserved it is -1.
     */
    public long offsetMask() {
        return Mmap.available() ? (Long.highestOneBit(ram.byteSize() - 1) << 1) - 1 : -1;
    }

    /** All RAM, and the ROM behind it, indexed by RAM offset (not by guest-physical address). */
    public MemorySegment ram() {
        return ram;
    }

    /** The RAM regions in ascending order of guest-physical address. */
    public List<RamRegion> regions() {
        return regions;
    }

    /** The second-stage page table. */
    public SecondStage secondStage() {
        return secondStage;
    }

    /** Sets the watcher that is notified of DMA into code pages. */
    public void codeWatcher(CodeWatcher watcher) {
        codeWatcher = watcher;
    }

    /**
     * Declares that devices of the host write RAM by DMA, without a call of {@link #written};
     * before the vCPUs are made. The host's IOMMU holds the pages then, so they must never be
     * replaced.
     */
    public void allowUnseenWrites() {
        unseenWrites = true;
    }

    /** See {@link #allowUnseenWrites}. */
    public boolean hasUnseenWrites() {
        return unseenWrites;
    }

    /** Sets the watcher that is notified of {@link #writtenUnseen}. */
    public void unseenWatcher(Runnable watcher) {
        unseenWatcher = watcher;
    }

    /** Records that the guest may have learned of a host device's write, to whatever address. */
    public void writtenUnseen() {
        if (unseenWatcher instanceof Runnable watcher) {
            watcher.run();
        }
    }

    /** True if the whole range is RAM. */
    public boolean isRam(long guestPhysical, long bytes) {
        if (bytes < 0 || guestPhysical < 0 || guestPhysical + bytes < guestPhysical) {
            return false;
        }
        long end = guestPhysical + bytes;
        return end <= lowBytes
                || ramBytes > lowBytes
                        && guestPhysical >= HIGH_RAM_START
                        && end - HIGH_RAM_START <= ramBytes - lowBytes;
    }

    /**
     * Translates a range that must be RAM; waits for pages that are {@link SecondStage#ABSENT}.
     *
     * @return its offset in {@link #ram()}
     * @throws GuestMemoryException if any byte of it is not RAM
     */
    public long offset(long guestPhysical, long bytes) {
        if (!isRam(guestPhysical, bytes)) {
            throw new GuestMemoryException(guestPhysical, bytes);
        }
        secondStage.fetch(guestPhysical, bytes);
        return guestPhysical < HIGH_RAM_START
                ? guestPhysical
                : guestPhysical - HIGH_RAM_START + lowBytes;
    }

    /** Returns the guest-physical address of an offset in RAM. */
    public long address(long offset) {
        RamRegion last = regions.getLast();
        return offset < last.ramOffset()
                ? offset
                : last.guestPhysical() + offset - last.ramOffset();
    }

    /** Makes the memory that of one node of a distributed VM; before any device works. */
    public void distribute(Pins owner) {
        pins = owner;
    }

    /** Whether pages can be on other nodes. */
    public boolean isDistributed() {
        return pins != null;
    }

    /**
     * Keeps a range on this node until {@link #unpin}. Code that accesses {@link #ram} by offset
     * must do so in between.
     *
     * @return the offset
     */
    public long pin(long offset, long bytes) {
        Pins owner = pins;
        if (owner != null && bytes > 0) {
            owner.pin(offset, bytes);
        }
        return offset;
    }

    /** Ends one {@link #pin} of the same range. */
    public void unpin(long offset, long bytes) {
        Pins owner = pins;
        if (owner != null && bytes > 0) {
            owner.unpin(offset, bytes);
        }
    }

    private long pinAddress(long guestPhysical, long bytes) {
        return pin(offset(guestPhysical, bytes), bytes);
    }

    /** Copies from guest RAM into {@code target}. */
    public void read(long guestPhysical, byte[] target, int start, int bytes) {
        long at = pinAddress(guestPhysical, bytes);
        MemorySegment.copy(ram, I8, at, target, start, bytes);
        unpin(at, bytes);
    }

    /** Copies {@code source} into guest RAM. */
    public void write(long guestPhysical, byte[] source, int start, int bytes) {
        long at = pinAddress(guestPhysical, bytes);
        MemorySegment.copy(source, start, ram, I8, at, bytes);
        unpin(at, bytes);
        written(guestPhysical, bytes);
    }

    /** Copies the whole of {@code source} into guest RAM. */
    public void write(long guestPhysical, byte[] source) {
        write(guestPhysical, source, 0, source.length);
    }

    /** Copies a segment into guest RAM. */
    public void write(long guestPhysical, MemorySegment source) {
        long bytes = source.byteSize();
        if (bytes >= BULK && source.isMapped() && Mmap.available()) {
            Mmap.populate(source, false);
        }
        long at = pinAddress(guestPhysical, bytes);
        MemorySegment.copy(source, 0, prepare(guestPhysical, bytes), 0, bytes);
        unpin(at, bytes);
        written(guestPhysical, bytes);
    }

    /** Guest RAM that is about to be written, all of it; much of it is provided in one go. */
    public MemorySegment prepare(long guestPhysical, long bytes) {
        MemorySegment target = ram.asSlice(offset(guestPhysical, bytes), bytes);
        if (bytes >= BULK && Mmap.available()) {
            Mmap.populate(target, true);
        }
        return target;
    }

    /** Fills a range of guest RAM with one byte. */
    public void fill(long guestPhysical, long bytes, byte value) {
        long at = pinAddress(guestPhysical, bytes);
        ram.asSlice(at, bytes).fill(value);
        unpin(at, bytes);
        written(guestPhysical, bytes);
    }

    /**
     * Gives pages back to the host: they read as zero, and take memory again once they are written.
     *
     * @param guestPhysical a multiple of the page size, as is {@code bytes}
     */
    public void discard(long guestPhysical, long bytes) {
        if (((guestPhysical | bytes) & SecondStage.PAGE_SIZE - 1) != 0) {
            throw new IllegalArgumentException("not whole pages: " + guestPhysical + ", " + bytes);
        }
        long offset = offset(guestPhysical, bytes);
        if (file != null && !unseenWrites) {
            file.discard(offset, bytes);
        } else {
            ram.asSlice(offset, bytes).fill((byte) 0);
        }
        written(guestPhysical, bytes);
    }

    /** Reads 8 bits, zero-extended. */
    public int read8(long guestPhysical) {
        long at = pinAddress(guestPhysical, 1);
        int value = ram.get(I8, at) & 0xff;
        unpin(at, 1);
        return value;
    }

    /** Reads 16 bits, zero-extended. */
    public int read16(long guestPhysical) {
        long at = pinAddress(guestPhysical, 2);
        int value = ram.get(I16, at) & 0xffff;
        unpin(at, 2);
        return value;
    }

    /** Reads 32 bits. */
    public int read32(long guestPhysical) {
        long at = pinAddress(guestPhysical, 4);
        int value = ram.get(I32, at);
        unpin(at, 4);
        return value;
    }

    /** Reads 64 bits. */
    public long read64(long guestPhysical) {
        long at = pinAddress(guestPhysical, 8);
        long value = ram.get(I64, at);
        unpin(at, 8);
        return value;
    }

    /** Writes 8 bits. */
    public void write8(long guestPhysical, int value) {
        long at = pinAddress(guestPhysical, 1);
        ram.set(I8, at, (byte) value);
        unpin(at, 1);
        written(guestPhysical, 1);
    }

    /** Writes 16 bits. */
    public void write16(long guestPhysical, int value) {
        long at = pinAddress(guestPhysical, 2);
        ram.set(I16, at, (short) value);
        unpin(at, 2);
        written(guestPhysical, 2);
    }

    /** Writes 32 bits. */
    public void write32(long guestPhysical, int value) {
        long at = pinAddress(guestPhysical, 4);
        ram.set(I32, at, value);
        unpin(at, 4);
        written(guestPhysical, 4);
    }

    /** Writes 64 bits. */
    public void write64(long guestPhysical, long value) {
        long at = pinAddress(guestPhysical, 8);
        ram.set(I64, at, value);
        unpin(at, 8);
        written(guestPhysical, 8);
    }

    /** Adds to 64 bits at an aligned address, atomically. */
    public void add64(long guestPhysical, long value) {
        long at = pinAddress(guestPhysical, 8);
        long _ = (long) ValueLayout.JAVA_LONG.varHandle().getAndAdd(ram, at, value);
        unpin(at, 8);
        written(guestPhysical, 8);
    }

    /** Records that a range of RAM was written past the vCPUs: dirty bits, translated code. */
    public void written(long guestPhysical, long bytes) {
        // Either we see that a vCPU has marked the page as code, or it reads what we wrote.
        VarHandle.fullFence();
        boolean logging = secondStage.dirtyLogging();
        for (long page = guestPhysical & -SecondStage.PAGE_SIZE;
                page < guestPhysical + bytes;
                page += SecondStage.PAGE_SIZE) {
            if (logging) {
                secondStage.set(page, SecondStage.DIRTY);
            }
            if ((secondStage.state(page) & SecondStage.CODE) != 0) {
                codeWatcher.codeWritten(page);
            }
        }
    }

    @Override
    public void close() {
        // Waits for any thread that is still using the file.
        if (file != null) {
            file.close();
        }
        arena.close();
    }
}
