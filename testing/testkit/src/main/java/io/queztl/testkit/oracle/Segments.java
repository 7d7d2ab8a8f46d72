package io.queztl.testkit.oracle;

/**
 * The segments of the cases: those of every 64-bit Linux, and a local descriptor table (LDT) with
 * what user code may have besides. A descriptor is the eight bytes it is in memory (SDM volume 3,
 * 3.4.5).
 */
public final class Segments {
    /** 32-bit code, flat. */
    public static final int CODE32 = 0x23;

    /** Data, flat. */
    public static final int DATA = 0x2b;

    /** 64-bit code. */
    public static final int CODE64 = 0x33;

    /** 32-bit code of the local table, flat. */
    public static final int LOCAL_CODE32 = 0x07;

    /** 16-bit code at {@link CaseLayout#CODE_ADDRESS}. */
    public static final int CODE16 = 0x0f;

    /** Data and stack of 16 bits at {@link CaseLayout#DATA_ADDRESS}. */
    public static final int DATA16 = 0x17;

    /** Like {@link #DATA16}, but 32-bit; its limit is inside the memory window. */
    public static final int SHORT_DATA = 0x1f;

    /** The other half of the window: expand-down, of 16 bits. */
    public static final int DOWN16 = 0x27;

    /** Like {@link #DOWN16}, but 32-bit. */
    public static final int DOWN32 = 0x2f;

    /** Data that is not present. */
    public static final int ABSENT_DATA = 0x37;

    /** Code that is not present. */
    public static final int ABSENT_CODE = 0x3f;

    /** Data that cannot be written. */
    public static final int READ_ONLY_DATA = 0x47;

    /** Code that cannot be read. */
    public static final int EXECUTE_ONLY = 0x4f;

    /** 32-bit code whose limit is among the targets of branches. */
    public static final int SHORT_CODE = 0x57;

    private static final long[] GLOBAL = {
        0, 0, 0, 0, 0x00cf_fb00_0000_ffffL, 0x00cf_f300_0000_ffffL, 0x00af_fb00_0000_ffffL
    };
    private static final int BIG = 4;
    private static final int PAGES = 8;
    private static final long[] LOCAL = {
        descriptor(0, 0xfffff, 0xfb, BIG | PAGES),
        descriptor(CaseLayout.CODE_ADDRESS, 0xffff, 0xfb, 0),
        descriptor(CaseLayout.DATA_ADDRESS, 0xffff, 0xf3, 0),
        descriptor(CaseLayout.DATA_ADDRESS, 0xfff, 0xf3, BIG),
        descriptor(CaseLayout.DATA_ADDRESS, 0xfff, 0xf7, 0),
        descriptor(CaseLayout.DATA_ADDRESS, 0xfff, 0xf7, BIG),
        descriptor(0, 0xfffff, 0x73, BIG | PAGES),
        descriptor(0, 0xfffff, 0x7b, BIG | PAGES),
        descriptor(0, 0xfffff, 0xf1, BIG | PAGES),
        descriptor(0, 0xfffff, 0xf9, BIG | PAGES),
        descriptor(CaseLayout.CODE_ADDRESS, 0x13ff, 0xfb, BIG)
    };

    private Segments() {}

    private static long descriptor(long base, long limit, long access, long flags) {
        return limit & 0xffff
                | (base & 0xff_ffff) << 16
                | access << 40
                | (limit >>> 16) << 48
                | flags << 52
                | base >>> 24 << 56;
    }

    /** The local table. */
    public static long[] local() {
        return LOCAL.clone();
    }

    /** The global table as far as all Linux have it. */
    public static long[] global() {
        return GLOBAL.clone();
    }

    /** Returns the descriptor that a selector refers to, or 0 if there is none. */
    public static long descriptor(int selector) {
        long[] table = (selector & 4) != 0 ? LOCAL : GLOBAL;
        int index = selector >> 3;
        return index < table.length ? table[index] : 0;
    }

    /** Where a segment begins. */
    public static long base(int selector) {
        long d = descriptor(selector);
        return d >>> 16 & 0xff_ffff | d >>> 56 << 24;
    }

    /** True if its offsets have 16 bits only. */
    public static boolean is16(int selector) {
        return (descriptor(selector) & 3L << 53) == 0;
    }
}
