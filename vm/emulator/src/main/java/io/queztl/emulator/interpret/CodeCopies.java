package io.queztl.emulator.interpret;

import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.SecondStage;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Finds code that a host device has overwritten, for memory with {@link
 * GuestMemory#hasUnseenWrites}. Each page with blocks has a copy, and each block matches that copy.
 * A vCPU compares page and copy whenever it enters the page into its TLB of fetches; see
 * docs/inside/vfio.md for when it empties that TLB.
 */
final class CodeCopies {
    private static final int PAGE = SecondStage.PAGE_SIZE;

    private final CodeCache cache;
    private final GuestMemory memory;

    CodeCopies(CodeCache cache, GuestMemory memory) {
        this.cache = cache;
        this.memory = memory;
    }

    /** Drops a page's blocks if the bytes of one have changed, and brings its copy up to date. */
    void compare(CodePage page) {
        synchronized (page) {
            byte[] copy = page.copy;
            MemorySegment content = copy == null ? null : content(page);
            if (copy == null
                    || content == null
                    || content.mismatch(MemorySegment.ofArray(copy)) < 0) {
                return;
            }
            byte[] now = content.toArray(GuestMemory.I8);
            page.copy = now;
            // A block that is being decoded may have been matched against the old copy.
            page.generation++;
            for (int at = 0; at < PAGE; at++) {
                if (copy[at] != now[at] && !page.isFree(at, 1)) {
                    boolean _ = cache.written(page.physical, PAGE);
                    return;
                }
            }
        }
    }

    /**
     * Checks the bytes of a new block against a page's copy.
     *
     * @param offset where in the page the bytes {@code from} to {@code to} of the block were read
     * @return false if the block must not be cached; the copy is up to date for the next attempt
     */
    boolean matches(CodePage page, int offset, byte[] block, int from, int to) {
        synchronized (page) {
            byte[] copy = page.copy;
            if (copy == null) {
                MemorySegment content = content(page);
                if (content == null) {
                    return false;
                }
                copy = content.toArray(GuestMemory.I8);
                page.copy = copy;
            }
            if (Arrays.equals(copy, offset, offset + to - from, block, from, to)) {
                return true;
            }
            compare(page);
            return false;
        }
    }

    private @Nullable MemorySegment content(CodePage page) {
        long offset = memory.secondStage().ramPage(page.physical);
        return offset < 0 ? null : memory.ram().asSlice(offset, PAGE);
    }
}
