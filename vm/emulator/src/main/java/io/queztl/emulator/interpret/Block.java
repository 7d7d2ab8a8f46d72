package io.queztl.emulator.interpret;

import io.queztl.emulator.bytecode.Part;
import io.queztl.emulator.bytecode.RegionEntry;
import io.queztl.emulator.bytecode.Translated;
import io.queztl.emulator.decode.Insn;
import io.queztl.emulator.instrumentation.Instrumentation;
import io.queztl.emulator.instrumentation.InvalidationReason;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A run of decoded instructions that starts at one guest-physical address and is left only at its
 * end or by a fault. Immutable except for its invalidation, which replaces every instruction by
 * {@link Forms#STOP}, so that a vCPU inside the block leaves at the next instruction boundary.
 */
final class Block {
    /** Thrown where an invalidated block is run instruction by instruction. */
    static final class Stopped extends RuntimeException {
        private static final long serialVersionUID = 1L;

        static final Stopped INSTANCE = new Stopped();

        private Stopped() {
            super(null, null, false, false);
        }
    }

    /** The most jump targets that are distinguished. */
    private static final int MAX_TARGETS = 64;

    private static final int[] NOWHERE = {};
    private static final Translated[] UNUSED = {};

    /** Physical address of the first byte, times 4, plus the code size (0: 2, 1: 4, 2: 8). */
    final long key;

    /** The instructions as {@link BlockLoop} runs them. */
    final long[] words;

    /** The instructions as decoded. */
    final Insn[] decoded;

    /** Length in bytes. */
    final int bytes;

    /** Physical address of the page that holds the last bytes if they cross a page, else -1. */
    final long secondPage;

    /** False once the code was written, and in a block that runs only once. */
    volatile boolean valid = true;

    /** Executions by the interpreter, for the translator. */
    int count;

    /** The region that this block was last made part of, for the translator. */
    HotBytecode.@Nullable Made member;

    /** Translated code that can be entered here. */
    @Nullable RegionEntry entry;

    /** Host machine code that can be entered here. */
    @Nullable HostEntry host;

    /** The linear address at which a region of host machine code began with it; else 0. */
    long head;

    /** All translated code that this block is part of. */
    private Translated[] users = UNUSED; // guarded by this

    /** It ends with a jump to an address that it computes. */
    final boolean indirect;

    /** Where that went so far, in bytes from the block's start; 0 for nowhere. */
    private int[] targets = NOWHERE;

    /** Successors in the same page, by their offset in the page. */
    @Nullable Block successor0;

    @Nullable Block successor1;

    Block(long key, Insn[] insns, int bytes, long secondPage) {
        this.key = key;
        this.decoded = insns;
        this.words = Words.of(insns);
        this.bytes = bytes;
        this.secondPage = secondPage;
        indirect = Part.jumpsIndirectly(insns);
    }

    /** Notes where an {@link #indirect} block went, in bytes from its start. */
    void went(long distance) {
        if (Math.abs(distance) > HotBytecode.REACH) {
            return;
        }
        int[] known = targets;
        for (int k = 0; k < known.length; k++) {
            if (known[k] == 0) {
                known[k] = (int) distance;
            }
            if (known[k] == distance) {
                return;
            }
        }
        if (known.length < MAX_TARGETS) {
            // Most are returns to one or two places. What another vCPU notes meanwhile may be lost.
            int[] more = Arrays.copyOf(known, Math.max(2, 2 * known.length));
            more[known.length] = (int) distance;
            targets = more;
        }
    }

    /** Where an {@link #indirect} block went so far, in bytes from its start. */
    int[] targets() {
        return Arrays.stream(targets).filter(t -> t != 0).toArray();
    }

    /** Throws what ends a run through the block if it was invalidated. */
    void checkStopped() {
        if (Words.form(words[0]) == Forms.STOP) {
            throw Stopped.INSTANCE;
        }
    }

    /** Physical address of the first byte. */
    long physical() {
        return key >>> 2;
    }

    /** Returns true if translated code was invalidated with it. */
    boolean invalidate(Instrumentation sight, InvalidationReason reason) {
        boolean used;
        synchronized (this) {
            valid = false;
            used = users.length != 0;
            for (Translated r : users) {
                r.invalidate(sight, reason);
            }
            users = UNUSED;
        }
        entry = null;
        host = null;
        stop();
        return used;
    }

    /** Invalidates the block if it is part of no translated code; true if it is not valid now. */
    boolean dropIfCold() {
        synchronized (this) {
            if (keepValidUsers(0) != 0) {
                return false;
            }
            valid = false;
        }
        stop();
        return true;
    }

    /** Lets go of successors that were invalidated. */
    void forgetDead() {
        Block b = successor0;
        if (b != null && !b.valid) {
            successor0 = null;
        }
        b = successor1;
        if (b != null && !b.valid) {
            successor1 = null;
        }
    }

    /** Makes any vCPU inside the block leave, and unlinks its successors. */
    private void stop() {
        // Leave the second words: a vCPU that has already read a first word must see the matching
        // second.
        for (int k = 0; k < words.length; k += 2) {
            words[k] = Forms.STOP;
        }
        // Else a chain of dead blocks could hang on one that some vCPU still remembers.
        successor0 = null;
        successor1 = null;
    }

    /**
     * Registers a region to be invalidated with this block; false if the block is already invalid.
     */
    synchronized boolean use(Translated r) {
        if (valid) {
            int count = keepValidUsers(1);
            users[count] = r;
        }
        return valid;
    }

    /** Returns how many they are; behind them is room for {@code more}. */
    private int keepValidUsers(int more) {
        int count = 0;
        for (Translated u : users) {
            if (u.valid()) {
                users[count++] = u;
            }
        }
        if (users.length != count + more) {
            users = Arrays.copyOf(users, count + more);
        }
        return count;
    }

    /** The code size in the form that keys hold. */
    static int sizeCode(int codeSize) {
        return codeSize >> 2;
    }
}
