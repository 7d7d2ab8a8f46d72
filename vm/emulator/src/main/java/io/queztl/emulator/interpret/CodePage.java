package io.queztl.emulator.interpret;

import io.queztl.emulator.machinecode.HostRegion;
import io.queztl.machine.memory.SecondStage;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The decoded blocks of one guest-physical page. Callers must hold its monitor. */
final class CodePage {
    private static final int SIZE = SecondStage.PAGE_SIZE;
    private static final int FIRST_SLOTS = 16;

    /** Address of its first byte. */
    final long physical;

    /** A full cache drops the lowest first: pages of user mode before the kernel's, each by age. */
    final long rank;

    /** Blocks that start in another page and end here. */
    final List<Block> tails = new ArrayList<>();

    /** Changes when the page is written. */
    volatile long generation;

    /** A sandboxed process may execute it, and must learn of the next write. */
    boolean runsNatively;

    /** Changes when {@link #runsNatively} is cleared. */
    volatile long nativeEnds;

    /** How many more harmless stores native mode need not learn of. */
    int ignorableStores;

    /** Its region from {@link StoredCode}, which any write invalidates. */
    @Nullable HostRegion stored;

    /** Whether one was looked for since the last write, and how many times in all. */
    boolean sought;

    int searches;

    /** It was written while it had blocks, as the pages of a JIT compiler are. */
    boolean patched;

    /** It has got a block that {@link StoredCode} lacks; whether that ran in user mode. */
    boolean grown, grownInUserMode;

    /** What its blocks were decoded from; null unless {@link CodeCopies} keeps that. */
    byte @Nullable [] copy;

    /** No longer among the {@link CodePages}. */
    volatile boolean dropped;

    /** Blocks that start here: a hash table by key, with linear probing, at most half full. */
    private @Nullable Block[] slots = new Block[FIRST_SLOTS];

    private int count;

    /** A bit for each byte that may be part of a block; others can be written at no cost. */
    private final long[] code = new long[SIZE / Long.SIZE];

    CodePage(long physical, long rank) {
        this.rank = rank;
        this.physical = physical;
    }

    boolean isEmpty() {
        return count == 0 && tails.isEmpty();
    }

    // ---- blocks that start here

    /** Where the block with a key is, or would be. */
    private int slot(long key) {
        int last = slots.length - 1;
        int at = (int) key * 0x9E3779B1 >>> 16 & last;
        for (Block b = slots[at]; b != null && b.key != key; b = slots[at]) {
            at = at + 1 & last;
        }
        return at;
    }

    @Nullable Block find(long key) {
        return slots[slot(key)];
    }

    /** Keeps a block; returns the one that had its key. */
    @Nullable Block put(Block b) {
        if (2 * count >= slots.length) {
            arrange(2 * slots.length);
        }
        int at = slot(b.key);
        Block old = slots[at];
        slots[at] = b;
        count += old == null ? 1 : 0;
        markHead(b);
        return old;
    }

    void forEach(Consumer<Block> action) {
        for (Block b : slots) {
            if (b != null) {
                action.accept(b);
            }
        }
    }

    /** Their bytes stay marked until {@link #markAgain}. */
    void removeIf(Predicate<Block> gone) {
        int before = count;
        for (int at = 0; at < slots.length; at++) {
            Block b = slots[at];
            if (b != null && gone.test(b)) {
                slots[at] = null;
                count--;
            }
        }
        if (count != before) {
            arrange(Math.max(FIRST_SLOTS, 4 * Integer.highestOneBit(count)));
        }
    }

    private void arrange(int length) {
        @Nullable Block[] old = slots;
        slots = new Block[length];
        for (Block b : old) {
            if (b != null) {
                slots[slot(b.key)] = b;
            }
        }
    }

    // ---- which bytes are code

    /** True if no block has a byte of the range, which lies in the page. */
    boolean isFree(long start, long bytes) {
        int first = (int) start & SIZE - 1;
        int last = (int) Math.min(first + bytes, SIZE) - 1;
        for (int word = first >> 6; word <= last >> 6; word++) {
            if ((code[word] & mask(word, first, last)) != 0) {
                return false;
            }
        }
        return true;
    }

    private void mark(int first, int last) {
        for (int word = first >> 6; word <= last >> 6; word++) {
            code[word] |= mask(word, first, last);
        }
    }

    /** The bits of a word that represent the bytes from first to last. */
    private static long mask(int word, int first, int last) {
        long from = word == first >> 6 ? -1L << (first & 63) : -1L;
        long to = word == last >> 6 ? -1L >>> 63 - (last & 63) : -1L;
        return from & to;
    }

    /** Marks the bytes of a block that starts here. */
    private void markHead(Block b) {
        int first = (int) b.physical() & SIZE - 1;
        mark(first, Math.min(first + b.bytes, SIZE) - 1);
    }

    /** Marks the bytes of a block that ends here. */
    void markTail(Block b) {
        int first = (int) b.physical() & SIZE - 1;
        mark(0, first + b.bytes - SIZE - 1);
    }

    /** After blocks went: marks what is left. */
    void markAgain() {
        Arrays.fill(code, 0);
        forEach(this::markHead);
        tails.forEach(this::markTail);
    }
}
