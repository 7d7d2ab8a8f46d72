package io.queztl.emulator.mmu;

import io.queztl.emulator.cpu.Cpu;

/**
 * Loads and stores of guest code that was translated to JVM bytecode: those of {@link Mmu}, static,
 * and with the number of the instruction in its region, which a fault or a device needs to know.
 */
public final class TranslatedAccess {
    private TranslatedAccess() {}

    /** As {@link Mmu#load8(long)}. */
    public static long load8(Cpu c, long va, int at) {
        Mmu m = c.mem;
        long[] t = m.readTlb;
        int x = Mmu.slot(va);
        if (t[x] == (va & Mmu.PAGE)) {
            long v = RawMemory.HOST.getByte(m.host + (va + t[x + 1] & m.mask)) & 0xff;
            m.acquire();
            return v;
        }
        c.at = at;
        return m.loadSlow(va, 1, m.context);
    }

    /** As {@link Mmu#load16(long)}. */
    public static long load16(Cpu c, long va, int at) {
        Mmu m = c.mem;
        long[] t = m.readTlb;
        int x = Mmu.slot(va);
        if (t[x] == (va + 1 & Mmu.PAGE)) {
            long v = RawMemory.HOST.getShort(m.host + (va + t[x + 1] & m.mask)) & 0xffff;
            m.acquire();
            return v;
        }
        c.at = at;
        return m.loadSlow(va, 2, m.context);
    }

    /** As {@link Mmu#load32(long)}. */
    public static long load32(Cpu c, long va, int at) {
        Mmu m = c.mem;
        long[] t = m.readTlb;
        int x = Mmu.slot(va);
        if (t[x] == (va + 3 & Mmu.PAGE)) {
            long v = RawMemory.HOST.getInt(m.host + (va + t[x + 1] & m.mask)) & 0xffff_ffffL;
            m.acquire();
            return v;
        }
        c.at = at;
        return m.loadSlow(va, 4, m.context);
    }

    /** As {@link Mmu#load64(long)}. */
    public static long load64(Cpu c, long va, int at) {
        Mmu m = c.mem;
        long[] t = m.readTlb;
        int x = Mmu.slot(va);
        if (t[x] == (va + 7 & Mmu.PAGE)) {
            long v = RawMemory.HOST.getLong(m.host + (va + t[x + 1] & m.mask));
            m.acquire();
            return v;
        }
        c.at = at;
        return m.loadSlow(va, 8, m.context);
    }

    /** As {@link Mmu#store8(long, long)}. */
    public static boolean store8(Cpu c, long va, long value, int at) {
        Mmu m = c.mem;
        long[] t = m.writeTlb;
        int x = Mmu.slot(va);
        if (t[x] == (va & Mmu.PAGE)) {
            m.release();
            RawMemory.HOST.putByte(m.host + (va + t[x + 1] & m.mask), (byte) value);
            return false;
        }
        c.at = at;
        return m.storeSlow(va, 1, value, m.context);
    }

    /** As {@link Mmu#store16(long, long)}. */
    public static boolean store16(Cpu c, long va, long value, int at) {
        Mmu m = c.mem;
        long[] t = m.writeTlb;
        int x = Mmu.slot(va);
        if (t[x] == (va + 1 & Mmu.PAGE)) {
            m.release();
            RawMemory.HOST.putShort(m.host + (va + t[x + 1] & m.mask), (short) value);
            return false;
        }
        c.at = at;
        return m.storeSlow(va, 2, value, m.context);
    }

    /** As {@link Mmu#store32(long, long)}. */
    public static boolean store32(Cpu c, long va, long value, int at) {
        Mmu m = c.mem;
        long[] t = m.writeTlb;
        int x = Mmu.slot(va);
        if (t[x] == (va + 3 & Mmu.PAGE)) {
            m.release();
            RawMemory.HOST.putInt(m.host + (va + t[x + 1] & m.mask), (int) value);
            return false;
        }
        c.at = at;
        return m.storeSlow(va, 4, value, m.context);
    }

    /** As {@link Mmu#store64(long, long)}. */
    public static boolean store64(Cpu c, long va, long value, int at) {
        Mmu m = c.mem;
        long[] t = m.writeTlb;
        int x = Mmu.slot(va);
        if (t[x] == (va + 7 & Mmu.PAGE)) {
            m.release();
            RawMemory.HOST.putLong(m.host + (va + t[x + 1] & m.mask), value);
            return false;
        }
        c.at = at;
        return m.storeSlow(va, 8, value, m.context);
    }

    /** As {@link Mmu#load8} of what a store will replace; faults are those of a write. */
    public static long loadForUpdate8(Cpu c, long va, int at) {
        Mmu m = c.mem;
        long[] t = m.writeTlb;
        int x = Mmu.slot(va);
        if (t[x] == (va & Mmu.PAGE)) {
            long v = RawMemory.HOST.getByte(m.host + (va + t[x + 1] & m.mask)) & 0xff;
            m.acquire();
            return v;
        }
        c.at = at;
        m.check(va, 1, PageWalker.WRITE, m.context);
        return m.load(va, 1);
    }

    /** As {@link Mmu#load16} of what a store will replace; faults are those of a write. */
    public static long loadForUpdate16(Cpu c, long va, int at) {
        Mmu m = c.mem;
        long[] t = m.writeTlb;
        int x = Mmu.slot(va);
        if (t[x] == (va + 1 & Mmu.PAGE)) {
            long v = RawMemory.HOST.getShort(m.host + (va + t[x + 1] & m.mask)) & 0xffff;
            m.acquire();
            return v;
        }
        c.at = at;
        m.check(va, 2, PageWalker.WRITE, m.context);
        return m.load(va, 2);
    }

    /** As {@link Mmu#load32} of what a store will replace; faults are those of a write. */
    public static long loadForUpdate32(Cpu c, long va, int at) {
        Mmu m = c.mem;
        long[] t = m.writeTlb;
        int x = Mmu.slot(va);
        if (t[x] == (va + 3 & Mmu.PAGE)) {
            long v = RawMemory.HOST.getInt(m.host + (va + t[x + 1] & m.mask)) & 0xffff_ffffL;
            m.acquire();
            return v;
        }
        c.at = at;
        m.check(va, 4, PageWalker.WRITE, m.context);
        return m.load(va, 4);
    }

    /** As {@link Mmu#load64} of what a store will replace; faults are those of a write. */
    public static long loadForUpdate64(Cpu c, long va, int at) {
        Mmu m = c.mem;
        long[] t = m.writeTlb;
        int x = Mmu.slot(va);
        if (t[x] == (va + 7 & Mmu.PAGE)) {
            long v = RawMemory.HOST.getLong(m.host + (va + t[x + 1] & m.mask));
            m.acquire();
            return v;
        }
        c.at = at;
        m.check(va, 8, PageWalker.WRITE, m.context);
        return m.load(va, 8);
    }
}
