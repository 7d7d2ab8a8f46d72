package io.queztl.emulator.mmu;

import io.queztl.emulator.cpu.Cpu;

/**
 * What the CPU itself reads and writes, such as descriptor tables and the TSS: as a supervisor,
 * whatever the CPL and RFLAGS.AC (SDM volume 3, 4.6, "implicit supervisor-mode accesses").
 */
public final class SystemAccess {
    private static final long CR4_SMAP = 1 << 21;

    private final Cpu c;
    private final Mmu m;

    SystemAccess(Cpu c, Mmu m) {
        this.c = c;
        this.m = m;
    }

    private int context() {
        return (c.cr4 & CR4_SMAP) != 0 ? Translations.SUPERVISOR_SMAP : Translations.SUPERVISOR;
    }

    /** Reads {@code size} (1, 2, 4, 8) bytes, zero-extended. */
    public long load(long va, int size) {
        int k = context();
        long[] t = m.now.reads[k].pairs;
        int x = Mmu.slot(va);
        return t[x] == (va + size - 1 & Mmu.PAGE)
                ? m.ramLoad(va + t[x + 1], size)
                : m.loadSlow(va, size, k);
    }

    /** Writes the low {@code size} bytes of a value. */
    public void store(long va, int size, long value) {
        int k = context();
        long[] t = m.now.writes[k].pairs;
        int x = Mmu.slot(va);
        if (t[x] == (va + size - 1 & Mmu.PAGE)) {
            m.ramStore(va + t[x + 1], size, value);
        } else {
            m.storeSlow(va, size, value, k);
        }
    }

    /**
     * Sets and clears bits of a byte, atomically: accessed and busy bits of descriptors. Faults as
     * a write.
     *
     * @return the byte as it was
     */
    public int change8(long va, int set, int clear) {
        checkWrite(va, 1);
        long[] t = m.now.writes[context()].pairs;
        int x = Mmu.slot(va);
        if (c.shared.smp && t[x] == (va & Mmu.PAGE)) {
            long offset = va + t[x + 1];
            while (true) {
                long old = m.ramLoad(offset, 1);
                if (m.compareAndSet(offset, 1, old, old & ~clear | set)) {
                    return (int) old;
                }
            }
        }
        c.shared.exclusive.begin(c);
        try {
            m.own(va, 1, context());
            long old = load(va, 1);
            store(va, 1, old & ~clear | set);
            return (int) old;
        } finally {
            c.shared.exclusive.end(c);
        }
    }

    /** Raises the fault that writing the range would raise. */
    public void checkWrite(long va, int size) {
        m.check(va, size, PageWalker.WRITE, context());
    }
}
