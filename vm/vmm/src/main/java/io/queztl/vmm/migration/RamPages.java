package io.queztl.vmm.migration;

import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.RamRegion;
import io.queztl.machine.memory.SecondStage;
import java.nio.ByteBuffer;

/**
 * Converts between guest-physical addresses and the page numbers of the stream, which count through
 * RAM without its gap, and then through ROM.
 */
final class RamPages {
    static final int PAGE = SecondStage.PAGE_SIZE;

    /** Pages in one frame, at most. */
    static final int MAX_RUN = FrameType.MAX_DATA / PAGE;

    private final RamRegion[] regions;
    private final int ramPages;
    private final int allPages;

    RamPages(GuestMemory memory) {
        regions = memory.regions().toArray(new RamRegion[0]);
        ramPages = Math.toIntExact(memory.ramBytes() / PAGE);
        allPages = Math.toIntExact(memory.ram().byteSize() / PAGE);
    }

    /** The number of pages of RAM, which is also the number of the first page of ROM. */
    int ramPages() {
        return ramPages;
    }

    int allPages() {
        return allPages;
    }

    /** The page at an address; -1 if that is not RAM. */
    int page(long guestPhysical) {
        for (RamRegion region : regions) {
            long offset = guestPhysical - region.guestPhysical();
            if (offset >= 0 && offset < region.bytes()) {
                return (int) ((region.ramOffset() + offset) / PAGE);
            }
        }
        return -1;
    }

    /** The address of a page of RAM. */
    long address(int page) {
        long offset = (long) page * PAGE;
        for (RamRegion region : regions) {
            if (offset < region.ramOffset() + region.bytes()) {
                return region.guestPhysical() + offset - region.ramOffset();
            }
        }
        throw new IllegalArgumentException("page %d is not RAM".formatted(page));
    }

    /** Checks a received range against a number of pages. */
    static void check(int first, int count, int limit) throws MigrationException {
        if (first < 0 || count <= 0 || count > limit - first) {
            throw MigrationException.malformed(
                    "%d pages from page %d are outside the guest's memory".formatted(count, first));
        }
    }

    /** The number of pages in the rest of a received payload. */
    static int count(ByteBuffer payload) throws MigrationException {
        if (payload.remaining() % PAGE != 0) {
            throw MigrationException.malformed("a frame ends within a page");
        }
        return payload.remaining() / PAGE;
    }
}
