package io.queztl.emulator.nativemode;

import io.queztl.emulator.instrumentation.Counters;
import org.jspecify.annotations.Nullable;

/**
 * Decides for each address space of a vCPU whether its user code runs natively. Each has an
 * account, in nanoseconds, of what native mode saves or would have saved lately. The account gains
 * with user code, and loses with each entry to the guest's kernel.
 */
final class Predictor {
    /** What native mode saves of an instruction that is translated, and of decoding one. */
    private static final long INSTRUCTION_NANOS = 1, DECODING_NANOS = 500;

    /** How many times its native duration a stretch takes longer in the translator. */
    private static final long SLOWDOWN = 4;

    /** The software CPU's part of an exit: copying registers, and interpreting an instruction. */
    private static final long OWN_EXIT_NANOS = 1500;

    /**
     * A stretch is warm if it follows the last one within so many of the self-test's exits. Like
     * the self-test, it then finds all that it needs in the host's caches.
     */
    private static final long WARM_GAP = 4;

    /** Any other stretch's exit costs so many of the self-test's. */
    private static final long COLD_EXIT = 2;

    /**
     * So many of the self-test's exits are the part of a cold stretch that earns nothing. A slow
     * exit must not count as the program's work: it would keep a server in native mode for being
     * slow.
     */
    private static final long UNEARNED_EXITS = 4;

    /** The savings that justify the mapping of a working set, as a number of orders. */
    private static final long START_ORDERS = 300;

    /**
     * The most that an account keeps: how long a program may behave badly, as a multiple of that.
     */
    private static final long RESERVE = 16;

    /** Each return to the translator doubles the savings needed, up to this many times. */
    private static final int MAX_DOUBLINGS = 6;

    /**
     * The least between two measurements. The first would otherwise time code that the JVM still
     * interprets.
     */
    private static final long STRETCHES_TO_MEASURE = 2000, MEASURE_NANOS = 250_000_000;

    private static final int ACCOUNTS = 256;
    private static final int PAGE_FAULT = 14;

    private static final class Account {
        long root = ShadowSpace.UNUSED;
        long balance;
        int returns;
        boolean isNative;

        void open(long newRoot) {
            root = newRoot;
            balance = 0;
            returns = 0;
            isNative = false;
        }
    }

    private final @Nullable Account[] accounts = new Account[ACCOUNTS];
    private final Counters counters;
    private Account current = new Account();

    private long exitNanos = HostCosts.TYPICAL.exitNanos(),
            orderNanos = HostCosts.TYPICAL.orderNanos();

    /** When those were measured, and the stretches since then. */
    private long measuredAt = System.nanoTime(), stretches;

    /** When the last stretch ended. */
    private long lastEnd = measuredAt;

    /** The counters at the last {@link #review}. */
    private long instructions, decoded, calls, faults;

    Predictor(Counters counters) {
        this.counters = counters;
    }

    /** Whether the host's costs are due to be measured; they change with its load. */
    boolean needsCosts(long now) {
        return stretches >= STRETCHES_TO_MEASURE && now - measuredAt > MEASURE_NANOS;
    }

    void costs(HostCosts host) {
        measuredAt = System.nanoTime();
        stretches = 0;
        exitNanos = host.exitNanos();
        orderNanos = host.orderNanos();
    }

    /** Whether the current address space should run natively. */
    boolean prefersNative() {
        return current.isNative;
    }

    /** Selects the address space that the vCPU uses from now on. */
    void select(long root) {
        int slot = (int) (root >>> 12) * 0x9E3779B1 >>> 24;
        Account a = accounts[slot];
        if (a == null) {
            a = new Account();
            accounts[slot] = a;
        }
        if (a.root != root) {
            a.open(root);
        }
        current = a;
    }

    /** The current address space is no longer the program that its account describes. */
    void forget() {
        current.open(current.root);
    }

    /**
     * Books what the translator has run since the last call.
     *
     * @return the nanoseconds that native mode would have saved of it, at least 0
     */
    long review() {
        Counters now = counters;
        long exit = COLD_EXIT * exitNanos + OWN_EXIT_NANOS;
        long saved =
                (now.userInstructions - instructions) * INSTRUCTION_NANOS
                        + (now.userDecoded - decoded) * DECODING_NANOS
                        - (now.systemCalls - calls) * exit
                        // A new page takes an exit, a turn of the mapper, and orders to map and
                        // unmap it.
                        - (now.faults[PAGE_FAULT] - faults) * (exit + exitNanos + orderNanos);
        instructions = now.userInstructions;
        decoded = now.userDecoded;
        calls = now.systemCalls;
        faults = now.faults[PAGE_FAULT];
        Account a = current;
        if (!a.isNative) {
            a.balance = Math.max(0, a.balance + saved);
            if (a.balance > START_ORDERS * orderNanos << a.returns) {
                a.isNative = true;
                a.balance = RESERVE * START_ORDERS * orderNanos / 4;
            }
        }
        return Math.max(0, saved);
    }

    /**
     * Books a stretch in native mode.
     *
     * @param start when it began
     * @param nanos how long it took, with its exit
     * @param orders how many the mapper has carried out for it
     * @param timeReads see {@link TimeReads#count}
     * @param polled whether its exit has needed no context switch
     * @param foundCode whether it has ended at new code, which the translator would have had to
     *     decode
     */
    void ran(
            long start,
            long nanos,
            long orders,
            long timeReads,
            boolean polled,
            boolean foundCode) {
        stretches++;
        Account a = current;
        long exit = polled ? exitNanos / 3 : exitNanos;
        boolean warm = start - lastEnd < WARM_GAP * exitNanos;
        lastEnd = start + nanos;
        long cost =
                (warm ? 1 : COLD_EXIT) * exit
                        + OWN_EXIT_NANOS
                        + (orders == 0 ? 0 : exitNanos + orders * orderNanos);
        long reads = Math.min(nanos, timeReads * exitNanos / (2 * TimeReads.SIGNAL_COST));
        long own = Math.max(0, nanos - reads - (warm ? exit * 3 / 2 : UNEARNED_EXITS * exit));
        long reserve = RESERVE * START_ORDERS * orderNanos;
        a.balance =
                Math.min(
                        reserve, a.balance + own * (SLOWDOWN - 1) - reads - (foundCode ? 0 : cost));
        if (a.balance < 0) {
            giveUp();
        } else if (a.balance == reserve) {
            a.returns = 0;
        }
    }

    /** Returns the current address space to the translator. */
    void giveUp() {
        Account a = current;
        a.isNative = false;
        a.balance = 0;
        a.returns = Math.min(a.returns + 1, MAX_DOUBLINGS);
    }
}
