package io.queztl.emulator.ops;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.Msrs;
import io.queztl.emulator.decode.Insn;
import io.queztl.emulator.svm.GuestMode;
import io.queztl.machine.cpu.TimeStampCounter;
import io.queztl.machine.time.Clock;

/**
 * The time stamp counter: the VM's clock times a frequency, plus an offset. The frequency is that
 * of {@link Msrs#TSC_HERTZ} unless the guest began elsewhere.
 */
public final class TimeStamp {
    private static final long SECOND = 1_000_000_000;

    /** Frequencies with which nothing here overflows. */
    private static final long SLOWEST = 1_000_000, FASTEST = 8_000_000_000L;

    private static final int TSD = 1 << 2, PCE = 1 << 8;

    private TimeStamp() {}

    /** The counter now. */
    public static long read(Cpu c) {
        GuestMode g = c.guest;
        return at(c, c.clock.nanos()) + (g == null ? 0 : g.tscOffset);
    }

    /**
     * What to add to the host's clock ({@link System#nanoTime}) to have the counter, or {@link
     * Clock#UNKNOWN} if there is more to it.
     */
    public static long fromHostClock(Cpu c) {
        long behind = c.clock.behindHost();
        GuestMode g = c.guest;
        boolean simple =
                c.msrs.tscHertz == SECOND && (c.cr4 & TSD) == 0 && (g == null || g.readsTime());
        return simple && behind != Clock.UNKNOWN
                ? c.msrs.tscOffset - behind + (g == null ? 0 : g.tscOffset)
                : Clock.UNKNOWN;
    }

    /** The counter when the VM's clock shows {@code nanos}. */
    static long at(Cpu c, long nanos) {
        return c.msrs.tscOffset + scale(nanos, SECOND, c.msrs.tscHertz);
    }

    /** What the VM's clock shows when the counter reaches {@code value}. */
    static long clockAt(Cpu c, long value) {
        return scale(value - c.msrs.tscOffset, c.msrs.tscHertz, SECOND);
    }

    /** Sets the counter to {@code value} at a time of the VM's clock. */
    static void set(Cpu c, long value, long nanos) {
        c.msrs.tscOffset = value - scale(nanos, SECOND, c.msrs.tscHertz);
    }

    /** {@code n * to / from} without overflow. */
    private static long scale(long n, long from, long to) {
        return from == to ? n : n / from * to + n % from * to / from;
    }

    /** For a snapshot. */
    public static TimeStampCounter save(Cpu c) {
        long nanos = c.clock.nanos();
        return new TimeStampCounter(at(c, nanos), nanos, c.msrs.tscHertz);
    }

    /** Resumes counting where another CPU stopped. */
    public static void restore(Cpu c, TimeStampCounter tsc) {
        c.msrs.tscHertz = tsc.hertz();
        set(c, tsc.value(), tsc.clock());
    }

    /** Whether a TSC can have this frequency here. */
    static boolean possible(long hertz) {
        return hertz >= SLOWEST && hertz <= FASTEST;
    }

    private static void result(Cpu c, long value) {
        c.r[Cpu.RAX] = value & 0xffff_ffffL;
        c.r[Cpu.RDX] = value >>> 32;
    }

    private static void check(Cpu c) {
        if ((c.cr4 & TSD) != 0 && c.cpl > 0) {
            throw c.gp(0);
        }
    }

    /** RDTSC. */
    public static void rdtsc(Cpu c, Insn i) {
        check(c);
        result(c, read(c));
    }

    /** RDTSCP. */
    public static void rdtscp(Cpu c, Insn i) {
        check(c);
        result(c, read(c));
        c.r[Cpu.RCX] = c.msrs.tscAux & 0xffff_ffffL;
    }

    /** RDPID. */
    public static void rdpid(Cpu c, Insn i) {
        c.reg(i.rm, c.mode64 ? 8 : 4, c.msrs.tscAux & 0xffff_ffffL);
    }

    /** RDPMC: there are four performance counters, which count nothing. */
    public static void rdpmc(Cpu c, Insn i) {
        if ((c.cr4 & PCE) == 0 && c.cpl > 0 || (c.r[Cpu.RCX] & 0xffff_ffffL) > 3) {
            throw c.gp(0);
        }
        result(c, 0);
    }
}
