package io.queztl.machine.cpu;

/**
 * The general registers of a CPU, in the order in which instructions number them. RIP and RFLAGS
 * are in {@link CpuState}.
 */
public record GeneralRegisters(
        long rax,
        long rcx,
        long rdx,
        long rbx,
        long rsp,
        long rbp,
        long rsi,
        long rdi,
        long r8,
        long r9,
        long r10,
        long r11,
        long r12,
        long r13,
        long r14,
        long r15) {
    /** How many there are. */
    public static final int COUNT = 16;

    /**
     * All registers from an array.
     *
     * @param r at least {@link #COUNT} values by register number
     */
    public static GeneralRegisters of(long... r) {
        return new GeneralRegisters(
                r[0], r[1], r[2], r[3], r[4], r[5], r[6], r[7], r[8], r[9], r[10], r[11], r[12],
                r[13], r[14], r[15]);
    }

    /** The values by register number. */
    public long[] toArray() {
        return new long[] {
            rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15
        };
    }

    /** The register of a number, 0 for rax to 15 for r15. */
    public long get(int number) {
        return toArray()[number];
    }

    /** Returns a copy with one register changed. */
    public GeneralRegisters with(int number, long value) {
        long[] all = toArray();
        all[number] = value;
        return of(all);
    }
}
