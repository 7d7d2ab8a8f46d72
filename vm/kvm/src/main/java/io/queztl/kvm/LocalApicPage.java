package io.queztl.kvm;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.queztl.linux.DeviceFile;
import io.queztl.machine.irq.LocalApicState;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.stream.IntStream;

/**
 * The registers of a local APIC as KVM gives and takes them: the first KiB of their page (SDM
 * volume 3, 11.4.1). The timer has its present count there, ours a time of the VM's clock.
 */
final class LocalApicPage {
    private static final int ID = 0x20, TPR = 0x80, LDR = 0xd0, DFR = 0xe0;
    private static final int SVR = 0xf0, ISR = 0x100, TMR = 0x180, IRR = 0x200, ESR = 0x280;
    private static final int ICR = 0x300, ICR_HIGH = 0x310, LVT = 0x320;
    private static final int INITIAL_COUNT = 0x380, CURRENT_COUNT = 0x390, DIVIDE = 0x3e0;

    /** Timer, thermal, performance counter, LINT0, LINT1, error. */
    private static final int LVT_ENTRIES = 6;

    private static final int LVT_LINT1 = LVT + 4 * 0x10;
    private static final int TIMER_MODE = 3 << 17, TSC_DEADLINE = 2 << 17;
    private static final int VECTOR_SET_WORDS = 8;
    private static final int STEP = 0x10;

    private LocalApicPage() {}

    private static MemorySegment get(DeviceFile vcpu, Arena arena) {
        MemorySegment page = arena.allocate(Request.GET_LAPIC.bytes, 8);
        Request.GET_LAPIC.on(vcpu, page);
        return page;
    }

    /** LINT1 as the guest has programmed it. */
    static int lint1(DeviceFile vcpu) {
        try (Arena local = Arena.ofConfined()) {
            return get(vcpu, local).get(JAVA_INT, LVT_LINT1);
        }
    }

    /** How many nanoseconds a timer needs to count one; KVM's bus has 1 GHz, as ours. */
    private static int divisor(int configuration) {
        int code = configuration & 3 | configuration >>> 1 & 4;
        return code == 7 ? 1 : 2 << code;
    }

    /**
     * Reads one whose vCPU does not run.
     *
     * @param nanos the VM's clock
     * @param tscDeadline what IA32_TSC_DEADLINE is on that clock, 0 if it is not armed
     */
    static LocalApicState read(DeviceFile vcpu, long apicBase, long nanos, long tscDeadline) {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment p = get(vcpu, local);
            int initial = p.get(JAVA_INT, INITIAL_COUNT);
            int divide = p.get(JAVA_INT, DIVIDE);
            boolean byTsc = (p.get(JAVA_INT, LVT) & TIMER_MODE) == TSC_DEADLINE;
            // One that has run out may not have interrupted yet: better twice than never.
            boolean armed = byTsc ? tscDeadline != 0 : initial != 0;
            long left = Integer.toUnsignedLong(p.get(JAVA_INT, CURRENT_COUNT)) * divisor(divide);
            return new LocalApicState(
                    apicBase,
                    p.get(JAVA_INT, TPR),
                    p.get(JAVA_INT, LDR),
                    p.get(JAVA_INT, DFR),
                    p.get(JAVA_INT, SVR),
                    p.get(JAVA_INT, ESR),
                    0,
                    (long) p.get(JAVA_INT, ICR_HIGH) << 32
                            | Integer.toUnsignedLong(p.get(JAVA_INT, ICR)),
                    words(p, LVT, LVT_ENTRIES),
                    words(p, IRR, VECTOR_SET_WORDS),
                    words(p, ISR, VECTOR_SET_WORDS),
                    words(p, TMR, VECTOR_SET_WORDS),
                    initial,
                    divide,
                    armed,
                    !armed ? 0 : byTsc ? tscDeadline : nanos + left,
                    tscDeadline);
        }
    }

    private static List<Integer> words(MemorySegment page, int at, int count) {
        return IntStream.range(0, count)
                .map(n -> page.get(JAVA_INT, at + (long) n * STEP))
                .boxed()
                .toList();
    }

    /**
     * Replaces the registers. IA32_APIC_BASE must be there already, and IA32_TSC_DEADLINE comes
     * afterwards.
     *
     * @param nanos the VM's clock
     */
    static void write(DeviceFile vcpu, int index, LocalApicState s, long nanos) {
        try (Arena local = Arena.ofConfined()) {
            // What is fixed, such as its version, stays.
            MemorySegment p = get(vcpu, local);
            p.set(JAVA_INT, ID, index << 24);
            p.set(JAVA_INT, TPR, s.taskPriority());
            p.set(JAVA_INT, LDR, s.logicalDestination());
            p.set(JAVA_INT, DFR, s.destinationFormat());
            p.set(JAVA_INT, SVR, s.spurious());
            p.set(JAVA_INT, ESR, s.errors());
            p.set(JAVA_INT, ICR, (int) s.command());
            p.set(JAVA_INT, ICR_HIGH, (int) (s.command() >>> 32));
            words(p, LVT, s.lvt());
            words(p, IRR, s.irr());
            words(p, ISR, s.isr());
            words(p, TMR, s.tmr());
            p.set(JAVA_INT, DIVIDE, s.divide());
            // One that has run out would interrupt again.
            p.set(JAVA_INT, INITIAL_COUNT, s.timerArmed() ? s.initialCount() : 0);
            long left = s.timerArmed() ? s.timerDeadline() - nanos : 0;
            long count = Math.clamp(left / divisor(s.divide()), 0, 0xffff_ffffL);
            p.set(JAVA_INT, CURRENT_COUNT, (int) count);
            Request.SET_LAPIC.on(vcpu, p);
        }
    }

    private static void words(MemorySegment page, int at, List<Integer> words) {
        for (int n = 0; n < words.size(); n++) {
            page.set(JAVA_INT, at + (long) n * STEP, words.get(n));
        }
    }
}
