package io.queztl.vmm.migration;

import static io.queztl.vmm.migration.RamPages.PAGE;

import io.queztl.linux.HostFile;
import io.queztl.linux.Memfd;
import io.queztl.linux.Mmap;
import io.queztl.machine.memory.GuestMemory;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/** Writes the pages of pre-copy into the target's memory, and collects its power-on memory. */
final class MemoryReceiver implements AutoCloseable {
    /** From this many pages on, one call to allocate them is faster than their page faults. */
    private static final int POPULATE = 4;

    private final GuestMemory memory;
    private final RamPages layout;

    /** The pages of RAM that may hold something other than zeros. */
    private final BitSet filled = new BitSet();

    private @Nullable HostFile powerOn;
    private @Nullable MemorySegment powerOnBuffer;

    MemoryReceiver(GuestMemory memory) {
        this.memory = memory;
        layout = new RamPages(memory);
    }

    void pages(ByteBuffer payload) throws MigrationException {
        int first = payload.getInt();
        int count = RamPages.count(payload);
        RamPages.check(first, count, layout.allPages());
        MemorySegment target = memory.ram().asSlice((long) first * PAGE, (long) count * PAGE);
        if (count >= POPULATE && !filled.get(first)) {
            Mmap.populate(target, true);
        }
        target.copyFrom(MemorySegment.ofBuffer(payload));
        filled.set(first, first + count);
        for (int page = first; page < Math.min(first + count, layout.ramPages()); page++) {
            // Code may have been translated ahead from the page's earlier content.
            memory.written(layout.address(page), PAGE);
        }
    }

    void zeroPages(ByteBuffer payload) throws MigrationException {
        int first = payload.getInt();
        int count = payload.getInt();
        RamPages.check(first, count, layout.allPages());
        int end = first + count;
        int rom = Math.clamp(layout.ramPages(), first, end);
        memory.ram().asSlice((long) rom * PAGE, (long) (end - rom) * PAGE).fill((byte) 0);
        for (int page = first; page < rom; ) {
            if (!filled.get(page)) {
                page++;
                continue;
            }
            long address = layout.address(page);
            int run = 1;
            while (page + run < rom
                    && filled.get(page + run)
                    && layout.address(page + run) == address + (long) run * PAGE) {
                run++;
            }
            memory.discard(address, (long) run * PAGE);
            filled.clear(page, page + run);
            page += run;
        }
    }

    void powerOnPages(ByteBuffer payload) throws MigrationException {
        int first = payload.getInt();
        int count = RamPages.count(payload);
        RamPages.check(first, count, layout.allPages());
        if (powerOnBuffer == null) {
            powerOnBuffer = Arena.ofAuto().allocate(FrameType.MAX_DATA, PAGE);
        }
        MemorySegment data = powerOnBuffer.asSlice(0, payload.remaining());
        powerOnFile().writeAll((long) first * PAGE, data.copyFrom(MemorySegment.ofBuffer(payload)));
    }

    private HostFile powerOnFile() {
        if (powerOn == null) {
            try (Memfd file = Memfd.create("queztl-power-on", memory.ram().byteSize())) {
                powerOn = file.open();
            }
        }
        return powerOn;
    }

    /** Returns the power-on memory, for the caller to close. */
    HostFile takePowerOn() {
        HostFile file = powerOnFile();
        powerOn = null;
        return file;
    }

    @Override
    public void close() {
        if (powerOn != null) {
            powerOn.close();
        }
    }
}
