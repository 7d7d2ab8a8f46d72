package io.queztl.emulator.bytecode;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.Flags;
import io.queztl.emulator.cpu.GuestException;
import io.queztl.emulator.decode.Insn;
import io.queztl.emulator.instrumentation.Instrumentation;
import io.queztl.emulator.instrumentation.InvalidationReason;
import io.queztl.emulator.jvm.HotSpot;
import io.queztl.emulator.mmu.Mmu;
import io.queztl.emulator.mmu.TranslatedAccess;
import java.lang.reflect.Method;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Translated guest code: several basic blocks of 64-bit mode, some of which are entries. It works
 * at any linear address: RIPs are computed from the one it was entered with.
 *
 * <p>Any vCPU may run it. Invalidation clears {@link #valid} and all entries, so that no vCPU
 * enters it again; vCPUs inside are asked to leave at their next back edge.
 */
public abstract class Region implements Translated {
    /** {@link #run} ended with RET: the caller continues if RIP is the expected return address. */
    public static final int RETURNED = 0;

    /** {@link #run} ended, and the code that runs the vCPU must check its state. */
    public static final int LEFT = 1;

    /** {@link #run} ended with a fault: {@link Cpu#faulted} and the CPU's exception have it. */
    public static final int FAULTED = 2;

    /** {@link #run} ended with a jump to {@link Cpu#next}, which {@link #follow} runs. */
    public static final int JUMPED = 3;

    /** Regions that call each other at most, in Java frames of up to some 1,500 bytes. */
    private static final int MAX_DEPTH = 96;

    private static final long WARM_UP_NANOS = 100_000_000;
    private static final long COMPILE_NANOS = 2_000_000_000;
    private static final long GIVE_UP_NANOS = 20_000_000_000L;

    /** Samples after which C2 is worth its time. */
    private static final int HOT_SAMPLES = Integer.getInteger("queztl.cpu.samples", 25);

    /** Times in a millisecond that a hot region may be left for what is not as usual. */
    private static final int MAX_UNUSUAL = 400;

    /** As many calls as HotSpot wants before it compiles. */
    private static final int WARM_UP_CALLS = 250;

    private static final int PROBE_CALLS = 8;

    /** Instructions that only take time in a JVM's interpreter. */
    static final int WARM_UP_NOPS = 160;

    /** False once the code was written. */
    boolean valid = true;

    /** Where it can be entered; the first is the block it was made for. */
    RegionEntry[] entries = {};

    /** Length of all parts in guest instructions. */
    int size;

    /** What it is if it does nothing but jump, as an entry of a procedure linkage table does. */
    Thunk thunk = Thunk.NONE;

    /** Distance from the first page of where a {@link #thunk} jumps, or has the address. */
    int thunkDistance;

    /** Length of its bytecode. */
    int bytecode;

    /** If it lies in several pages, all of them, by distance in bytes. */
    int[] spanDistance = {};

    /** Their guest-physical addresses. */
    long[] spanPhysical = {};

    /** The one vCPU has found all pages in their places, with the first at {@link #spanFirst}. */
    private int spanGeneration = -1;

    private long spanFirst;

    /** Jumps out of it. */
    Exit[] exits = {};

    CallSite[] calls = {};

    private final Method code = code(getClass());

    /** All instructions, in the order of the parts. */
    Insn[] insns = {};

    /** For each instruction its distance from the first page, in bytes. */
    int[] distance = {};

    /** For each instruction how many of its part are not done when it faults, itself included. */
    int[] remaining = {};

    /** What calls without a CPU took before HotSpot had a look. */
    private long interpretedNanos;

    private long warmedUp;

    /** Something else runs in its place until HotSpot is done. */
    private boolean waits;

    /** How many milliseconds it was found running. */
    private int samples;

    /** How often a hot region was left for an instruction that is not as usual. */
    int unusual;

    /** Being a hot region does not suit it. */
    private boolean plain;

    private int unusualBefore;

    /** Ways to do nothing but jump. */
    enum Thunk {
        /** It does more. */
        NONE,
        /** To an address. */
        DIRECT,
        /** To the address that is in memory. */
        INDIRECT
    }

    /** For the class that the translator makes. */
    protected Region() {}

    /**
     * Runs from RIP, which must be that of an entry, until something ends it. Without a CPU it does
     * nothing.
     *
     * @param entry number of the entry
     * @param page the linear address of the region's first page
     * @throws GuestException if an instruction faults, {@link Cpu#at}: {@link #enter} sees to it
     */
    public abstract int run(@Nullable Cpu c, int entry, long page);

    private static Method code(Class<?> region) {
        try {
            return region.getDeclaredMethod("run", Cpu.class, int.class, long.class);
        } catch (NoSuchMethodException e) {
            throw new IllegalStateException("a region's code", e);
        }
    }

    /**
     * Has HotSpot compile it, if need be by calling it often without a CPU: a JVM's own interpreter
     * is many times slower on a region than ours is on the instructions.
     *
     * @param fully by the better of its compilers
     */
    public final void warmUp(boolean fully) {
        if (HotSpot.available()) {
            int linked = run(null, 0, 0);
            warmedUp = System.nanoTime();
            waits = fully;
            if (fully) {
                Odds.teach();
            }
            HotSpot.compile(code, fully ? HotSpot.FULL : HotSpot.SIMPLE);
            return;
        }
        interpretedNanos = probe();
        warmedUp = System.nanoTime();
        for (int k = 0; k < WARM_UP_CALLS; k++) {
            run(null, 0, 0);
        }
    }

    /** Requests compilation by HotSpot's optimizing compiler. */
    public final void compileFully() {
        HotSpot.compile(code, HotSpot.FULL);
    }

    /**
     * It was found running; true if it should be made anew.
     *
     * @param millis for how long it may have run
     */
    public final boolean sample(int millis) {
        int before = samples;
        samples += millis;
        if (before / HOT_SAMPLES == samples / HOT_SAMPLES) {
            return false;
        }
        if (before < HOT_SAMPLES) {
            return true;
        }
        int since = unusual - unusualBefore;
        unusualBefore = unusual;
        plain |= since > HOT_SAMPLES * MAX_UNUSUAL;
        return plain;
    }

    /**
     * True if it deserves the form for the better compiler: nothing was found that speaks against
     * it, and it has no more than {@code most} instructions, or no calls.
     */
    public final boolean deservesHotForm(int most) {
        return !plain && (size <= most || calls.length == 0);
    }

    /** It is made because the hot form did not suit. */
    public final void stayPlain() {
        plain = true;
    }

    /** Lets it be sampled anew. */
    public final void forgetSamples() {
        samples = 0;
    }

    /** True once HotSpot seems to have compiled it, or has had time enough. */
    public final boolean warm() {
        long waited = System.nanoTime() - warmedUp;
        return HotSpot.available()
                ? HotSpot.level(code) != 0 || !waits && waited > COMPILE_NANOS
                : probe() <= interpretedNanos / 3 || waited > WARM_UP_NANOS;
    }

    /** True if HotSpot must have given up. */
    public final boolean hopeless() {
        return waits && System.nanoTime() - warmedUp > GIVE_UP_NANOS;
    }

    /** The shortest time that some calls took, in nanoseconds. */
    private long probe() {
        long best = Long.MAX_VALUE;
        for (int k = 0; k < 4; k++) {
            long before = System.nanoTime();
            for (int n = 0; n < PROBE_CALLS; n++) {
                run(null, 0, 0);
            }
            best = Math.min(best, System.nanoTime() - before);
        }
        return best;
    }

    @Override
    public final boolean valid() {
        return valid;
    }

    /** Length of its bytecode. */
    public final int bytecode() {
        return bytecode;
    }

    /** Guest instructions in it. */
    public final int size() {
        return size;
    }

    /** Guest-physical address of the first entry, or -1. */
    public final long physical() {
        return entries[0].physical();
    }

    /** The entry at a distance from the first page, in bytes, or null. */
    public final @Nullable RegionEntry entry(int distance) {
        for (RegionEntry e : entries) {
            if (e.distance == distance) {
                return e;
            }
        }
        return null;
    }

    @Override
    public final void invalidate(Instrumentation sight, InvalidationReason reason) {
        if (valid) {
            sight.invalidated(physical(), size, reason);
            invalidate();
        }
    }

    /** Makes all vCPUs leave the region and prevents new entries. */
    public final void invalidate() {
        valid = false;
        for (RegionEntry e : entries) {
            e.invalidate();
        }
        unlink();
    }

    /** Forgets the regions entered from here. */
    public final void unlink() {
        for (Exit x : exits) {
            x.entry = null;
        }
        for (CallSite s : calls) {
            s.entry = null;
            s.through = null;
        }
    }

    /** True if all pages but that of {@code linear}, at a distance, are mapped as they were. */
    final boolean spans(Cpu c, long linear, int distance) {
        long first = linear - distance;
        Mmu m = c.mem;
        if (m.fetchGeneration == spanGeneration && first == spanFirst && !c.shared.smp) {
            return true;
        }
        for (int k = 0; k < spanDistance.length; k++) {
            if (spanDistance[k] != (distance & -4096)
                    && m.fetchQuietly(first + spanDistance[k]) != spanPhysical[k]) {
                return false;
            }
        }
        // The caller checks the skipped page itself each time.
        spanFirst = first;
        spanGeneration = m.fetchGeneration;
        return true;
    }

    // ---- what translated code calls

    /** Runs from an entry, which is at a linear address; faults too are among its outcomes. */
    static int enter(Cpu c, RegionEntry t, long linear) {
        Region r = t.region;
        c.running = r;
        try {
            return r.run(c, t.index, linear - t.distance);
        } catch (GuestException e) {
            return faultOf(c, t, linear);
        }
    }

    /** What a region entered at a linear address ends with that has thrown a guest's exception. */
    static int faultOf(Cpu c, RegionEntry t, long linear) {
        Region r = t.region;
        int at = c.at;
        c.instructions -= r.remaining[at];
        c.rip = linear - t.distance + r.distance[at];
        c.faulted = r.insns[at];
        return FAULTED;
    }

    /**
     * CALL in a hot region: what can be entered at the target, one call deeper; null if nothing
     * can. RIP is the target already, and the return address is pushed. The caller runs it itself,
     * so that each call has a cache of its own in the machine code that HotSpot makes.
     */
    static @Nullable RegionEntry callee(Cpu c, Region from, int site, long target) {
        if (c.attention != 0 || c.depth >= MAX_DEPTH) {
            return null;
        }
        CallSite s = from.calls[site];
        RegionEntry t = s.entry;
        if (t == null || !t.at(c, target)) {
            t = c.regions.find(target);
            s.entry = t;
            if (t == null) {
                return null;
            }
        }
        if (t.region.thunk != Thunk.NONE) {
            t = through(c, s, t, target);
            if (t == null) {
                return null;
            }
        }
        c.depth++;
        c.running = t.region;
        return t;
    }

    /**
     * CALL of a region that does nothing but jump: does what it does, and finds what is there. RIP
     * is the region's, and then the target of the jump.
     *
     * @return what is to be entered at RIP, or null if nothing can
     */
    private static @Nullable RegionEntry through(Cpu c, CallSite s, RegionEntry t, long linear) {
        Region r = t.region;
        long at = linear - t.distance + r.thunkDistance;
        if (r.thunk == Thunk.INDIRECT) {
            long offset = c.mem.readOffsetQuietly(at, 8);
            if (offset < 0) {
                return t;
            }
            at = c.mem.ramLoad(offset, 8);
            if (at << 16 >> 16 != at) {
                return t;
            }
        }
        c.instructions += r.size;
        c.rip = at;
        RegionEntry u = s.through;
        if (u == null || !u.at(c, at)) {
            u = c.regions.find(at);
            s.through = u;
        }
        return u;
    }

    /**
     * Runs a CALL in a plain region.
     *
     * @return {@link #RETURNED} if the region continues after the call, else the result it ends
     *     with
     */
    static int call(Cpu c, Region from, int site, long page) {
        CallSite s = from.calls[site];
        return call(c, from, s, page, page + s.target);
    }

    /** As {@link #call}, of an address that the code has computed. */
    static int callTo(Cpu c, Region from, int site, long page, long target) {
        CallSite s = from.calls[site];
        if (target << 16 >> 16 != target) {
            generalAtEnd(c, from, s.at, page);
            return LEFT;
        }
        return call(c, from, s, page, target);
    }

    private static int call(Cpu c, Region from, CallSite s, long page, long target) {
        long expected = page + s.behind;
        long stack = c.r[Cpu.RSP] - 8;
        TranslatedAccess.store64(c, stack, expected, s.at);
        c.r[Cpu.RSP] = stack;
        c.rip = target;
        RegionEntry t = s.entry;
        if (t == null || !t.at(c, target)) {
            t = c.regions.find(target);
            s.entry = t;
        }
        if (t != null && t.region.thunk != Thunk.NONE) {
            t = through(c, s, t, target);
        }
        if (t == null || c.attention != 0 || c.depth >= MAX_DEPTH) {
            return afterCall(c, from, null, LEFT, stack, expected, page);
        }
        c.depth++;
        int result = enter(c, t, c.rip);
        if (result == RETURNED && c.rip == expected && from.valid) {
            c.depth--;
            c.running = from;
            return RETURNED;
        }
        return afterCall(c, from, t, result, stack, expected, page);
    }

    /** RET in a plain region, which pops {@code bytes} bytes. */
    static int ret(Cpu c, Region from, int at, long page, int bytes) {
        long stack = c.r[Cpu.RSP];
        long rip = TranslatedAccess.load64(c, stack, at);
        if (rip << 16 >> 16 != rip) {
            generalAtEnd(c, from, at, page);
            return LEFT;
        }
        c.r[Cpu.RSP] = stack + bytes;
        c.rip = rip;
        return RETURNED;
    }

    /** PUSH in a plain region. */
    static boolean push(Cpu c, long value, int at) {
        long stack = c.r[Cpu.RSP] - 8;
        boolean code = TranslatedAccess.store64(c, stack, value, at);
        c.r[Cpu.RSP] = stack;
        return code;
    }

    /** POP in a plain region. */
    static long pop(Cpu c, int at) {
        long stack = c.r[Cpu.RSP];
        long value = TranslatedAccess.load64(c, stack, at);
        c.r[Cpu.RSP] = stack + 8;
        return value;
    }

    /**
     * Runs an instruction of a plain region as the interpreter does.
     *
     * @return true if the region must be left behind it: its code was written
     */
    static boolean general(Cpu c, Region from, int at, long page) {
        Insn i = from.insns[at];
        c.at = at;
        LazyFlags.settle(c);
        c.r[Cpu.BLOCK_RIP] = page + from.distance[at] - i.offset;
        i.exec.exec(c, i);
        return !from.valid;
    }

    /** As {@link #general}, for one that ends a part: it may have set RIP. */
    static boolean generalAtEnd(Cpu c, Region from, int at, long page) {
        Insn i = from.insns[at];
        long next = page + from.distance[at] - i.offset + i.end;
        c.rip = next;
        return general(c, from, at, page) || c.rip != next || c.attention != 0;
    }

    /**
     * A jump out of a region. What is at the target runs once the region has ended, so that jumps
     * in a circle take no more of the stack than one.
     *
     * @return what the region ends with
     */
    static int jump(Cpu c, Region from, int exit, long page) {
        Exit x = from.exits[exit];
        long target = page + x.distance;
        if (x.kind != Exit.Kind.LINKED) {
            c.rip = target;
            c.instructions -= x.notDone;
            if (x.kind == Exit.Kind.UNUSUAL) {
                c.passing = true;
                from.unusual++;
            }
            return LEFT;
        }
        return jump(c, x, target);
    }

    /** A jump out of a region to an address that the code has computed. */
    static int jumpTo(Cpu c, Region from, int exit, long page, long target) {
        Exit x = from.exits[exit];
        if (target << 16 >> 16 != target) {
            generalAtEnd(c, from, x.at, page);
            return LEFT;
        }
        return jump(c, x, target);
    }

    /**
     * Like {@link #generalAtEnd}, for an instruction after which execution continues at any RIP.
     */
    static int generalJump(Cpu c, Region from, int exit, long page) {
        generalAtEnd(c, from, from.exits[exit].at, page);
        return jumpToRip(c, from, exit);
    }

    /** Behind an instruction that has set RIP, and maybe the CPU's mode. */
    static int jumpToRip(Cpu c, Region from, int exit) {
        return c.mode64 ? jump(c, from.exits[exit], c.rip) : LEFT;
    }

    private static int jump(Cpu c, Exit x, long target) {
        c.rip = target;
        if (c.attention != 0) {
            return LEFT;
        }
        RegionEntry t = x.entry;
        if (t == null || !t.at(c, target)) {
            t = c.regions.find(target);
            x.entry = t;
            if (t == null) {
                return LEFT;
            }
        }
        c.next = t;
        return JUMPED;
    }

    /** Runs what was jumped to, until something else happens; {@code result} is how it began. */
    static int follow(Cpu c, int result) {
        int n = c.regions.flat ? MAX_DEPTH : Integer.MAX_VALUE;
        while (result == JUMPED) {
            if (n-- == 0) {
                return LEFT;
            }
            result = enter(c, Objects.requireNonNull(c.next), c.rip);
        }
        return result;
    }

    /**
     * Handles a CALL that did not simply return: runs the code at RIP, translated or not, until it
     * returns. It runs through interrupts that the guest raises itself, but not those that need
     * attention.
     *
     * @param t the entry that was called, or null
     * @param result the result it ended with
     * @param stack the stack pointer at its start
     * @param expected the return address
     * @param page linear address of the caller's first page
     * @return {@link #RETURNED} if the caller may continue at the return address, else the result
     *     that the caller returns
     */
    static int afterCall(
            Cpu c,
            Region from,
            @Nullable RegionEntry t,
            int result,
            long stack,
            long expected,
            long page) {
        if (t == null) {
            if (c.attention != 0 || c.depth >= MAX_DEPTH) {
                return LEFT;
            }
            c.depth++;
        } else {
            result = follow(c, result);
            if (result == RETURNED && c.rip == expected) {
                c.depth--;
                c.running = from;
                return from.valid ? RETURNED : LEFT;
            }
        }
        if (c.regions.flat) {
            c.depth--;
            return result == FAULTED ? FAULTED : LEFT;
        }
        c.running = null;
        LazyFlags.settle(c);
        boolean returned = c.regions.until(expected, stack, result == FAULTED);
        c.depth--;
        c.running = from;
        // Another process may be here by now.
        RegionEntry first = from.entries[0];
        return returned && first.at(c, page + first.distance) ? RETURNED : LEFT;
    }

    /** {@link Flags#addCarry}, out of the way. */
    static long addCarry(long first, long second, long result, int size) {
        return Flags.addCarry(first, second, result, size);
    }

    /** {@link Flags#subCarry}, out of the way. */
    static long subCarry(long first, long second, long result, int size) {
        return Flags.subCarry(first, second, result, size);
    }

    /**
     * The carry word of an addition or subtraction of which no more is known.
     *
     * @param kind 0 if it is {@code word}, else the operands' size times 2, plus 1 for a
     *     subtraction
     */
    static long carry(long first, long second, long result, long word, int kind) {
        return kind == 0
                ? word
                : (kind & 1) != 0
                        ? Flags.subCarry(first, second, result, kind >> 1)
                        : Flags.addCarry(first, second, result, kind >> 1);
    }
}
