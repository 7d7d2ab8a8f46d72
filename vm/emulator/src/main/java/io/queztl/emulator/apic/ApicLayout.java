package io.queztl.emulator.apic;

/**
 * The registers of a {@link LocalApic}: their numbers, which are an xAPIC's offset shifted right by
 * 4 and an x2APIC's MSR less 0x800, and what may be written to them (SDM volume 3, tables 11-1 and
 * 11-6).
 */
final class ApicLayout {
    static final int MSR_TSC_DEADLINE = 0x6e0;
    static final int MSR_X2APIC = 0x800;

    /** Version of an integrated APIC with six LVT entries. */
    static final int VERSION = 5 << 16 | 0x14;

    static final int ID = 0x02;
    static final int VERSION_REGISTER = 0x03;
    static final int TPR = 0x08;
    static final int APR = 0x09;
    static final int PPR = 0x0a;
    static final int EOI = 0x0b;
    static final int RRD = 0x0c;
    static final int LDR = 0x0d;
    static final int DFR = 0x0e;
    static final int SVR = 0x0f;
    static final int ISR = 0x10;
    static final int TMR = 0x18;
    static final int IRR = 0x20;
    static final int ESR = 0x28;
    static final int ICR = 0x30;
    static final int ICR_HIGH = 0x31;
    static final int LVT = 0x32;
    static final int INITIAL_COUNT = 0x38;
    static final int CURRENT_COUNT = 0x39;
    static final int DIVIDE = 0x3e;
    static final int SELF_IPI = 0x3f;

    // Entries of the local vector table.
    static final int LVT_TIMER = 0;
    static final int LVT_LINT0 = 3;
    static final int LVT_LINT1 = 4;
    static final int LVT_ERROR = 5;
    static final int LVT_COUNT = 6;
    static final int MASKED = 1 << 16;

    static final int SVR_ENABLE = 1 << 8;

    /** Writable bits of each LVT entry; the delivery status and remote IRR bits stay 0. */
    private static final int[] LVT_WRITABLE = {
        0x700ff, 0x107ff, 0x107ff, 0x1a7ff, 0x1a7ff, 0x100ff
    };

    /** Bits that may be set in an x2APIC write: the writable and the read-only ones. */
    private static final int[] LVT_DEFINED = {0x710ff, 0x117ff, 0x117ff, 0x1f7ff, 0x1f7ff, 0x110ff};

    private static final long ICR_RESERVED = 0xfff3_2000L;

    private ApicLayout() {}

    /** Whether a register can be read, or written, as an MSR of an x2APIC. */
    static boolean hasMsr(int register, boolean write) {
        return switch (register) {
            case TPR, SVR, ESR, ICR, INITIAL_COUNT, DIVIDE -> true;
            case EOI, SELF_IPI -> write;
            case ID, VERSION_REGISTER, PPR, LDR, CURRENT_COUNT -> !write;
            default -> isLocalVector(register) || isVectorSet(register) && !write;
        };
    }

    /** Whether a value may be written to a register that {@link #hasMsr} for writing. */
    static boolean takes(int register, long value) {
        long defined =
                switch (register) {
                    case ICR -> ~ICR_RESERVED;
                    case TPR, SELF_IPI -> 0xff;
                    case EOI, ESR -> 0;
                    case SVR -> 0x3ff;
                    case DIVIDE -> 0xb;
                    case INITIAL_COUNT -> 0xffff_ffffL;
                    default -> LVT_DEFINED[(register - LVT) % LVT_COUNT];
                };
        return (value & ~defined) == 0;
    }

    /** What an entry of the local vector table keeps of a value. */
    static int writable(int entry, int value) {
        return value & LVT_WRITABLE[entry];
    }

    /** Whether it is one of the registers that have a bit for each vector. */
    static boolean isVectorSet(int register) {
        return register >= ISR && register < IRR + 8;
    }

    /** Whether it is an entry of the local vector table. */
    static boolean isLocalVector(int register) {
        return register >= LVT && register < LVT + LVT_COUNT;
    }
}
