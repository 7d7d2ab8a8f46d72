package io.queztl.emulator.svm;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.decode.Insn;
import io.queztl.emulator.decode.Row;
import io.queztl.emulator.ops.ControlRegisters;
import io.queztl.emulator.ops.Semantics.Exec;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Which instructions of a guest's guest leave to the hypervisor, if it wants that (APM volume 2,
 * 15.9 to 15.13). What would fault is left to the instruction itself: faults come first.
 */
public final class Intercepts {
    /** The exit code of bit 0. */
    static final int FIRST = 0x60;

    // Bits of GuestMode.instructions.
    static final int SELECTIVE_CR0 = 5, RDTSC = 14, RDPMC = 15, PUSHF = 16, POPF = 17, CPUID = 18;
    static final int IRET = 20, INT = 21, INVD = 22, PAUSE = 23, HLT = 24, INVLPG = 25;
    static final int INVLPGA = 26, IO = 27, MSR = 28, VMRUN = 32, VMMCALL = 33, VMLOAD = 34;
    static final int VMSAVE = 35, STGI = 36, CLGI = 37, RDTSCP = 39, INT1 = 40, WBINVD = 41;
    static final int XSETBV = 45;

    /** What an access to a port is. */
    public static final int INPUT = 1, STRING = 4, REPEATED = 8;

    private static final int CR_READ = 0, CR_WRITE = 0x10, DR_READ = 0x20, DR_WRITE = 0x30;
    private static final int INVPCID = 0xa2;
    private static final long TS_AND_MP = 0xa, OSXSAVE = 1 << 18, TSD = 1 << 2, PCE = 1 << 8;

    /** Looks at an instruction before it runs, and throws if it leaves. */
    @FunctionalInterface
    private interface Check {
        void check(Cpu c, GuestMode g, Insn i);
    }

    private static final Map<String, Check> CHECKS = new HashMap<>();

    private static void privileged(String semantics, int bit) {
        CHECKS.put(
                semantics,
                (c, g, i) -> {
                    if (c.cpl == 0) {
                        instruction(c, g, i, bit);
                    }
                });
    }

    private static void always(String semantics, int bit) {
        CHECKS.put(semantics, (c, g, i) -> instruction(c, g, i, bit));
    }

    static {
        CHECKS.put("ControlRegisters.movFromControl", (c, g, i) -> control(c, g, i, false));
        CHECKS.put("ControlRegisters.movToControl", (c, g, i) -> control(c, g, i, true));
        CHECKS.put("ControlRegisters.clts", (c, g, i) -> writeCr0(c, g, i, c.cr0 & ~8));
        // Its operand may be in memory, which has not been read yet.
        CHECKS.put("ControlRegisters.lmsw", (c, g, i) -> writeCr0(c, g, i, ~c.cr0));
        CHECKS.put("ControlRegisters.smsw", (c, g, i) -> access(c, g, i, g.controlReads, 0, 0));
        CHECKS.put("DebugRegisters.movFromDebug", (c, g, i) -> debug(c, g, i, false));
        CHECKS.put("DebugRegisters.movToDebug", (c, g, i) -> debug(c, g, i, true));
        always("SystemSegments.sidt", 6);
        always("SystemSegments.sgdt", 7);
        always("SystemSegments.sldt", 8);
        always("SystemSegments.str", 9);
        privileged("SystemSegments.lidt", 10);
        privileged("SystemSegments.lgdt", 11);
        privileged("SystemSegments.lldt", 12);
        privileged("SystemSegments.ltr", 13);
        CHECKS.put("TimeStamp.rdtsc", (c, g, i) -> allowed(c, g, i, (c.cr4 & TSD) == 0, RDTSC));
        CHECKS.put("TimeStamp.rdtscp", (c, g, i) -> allowed(c, g, i, (c.cr4 & TSD) == 0, RDTSCP));
        CHECKS.put("TimeStamp.rdpmc", (c, g, i) -> allowed(c, g, i, (c.cr4 & PCE) != 0, RDPMC));
        always("Stack.pushf", PUSHF);
        always("Stack.popf", POPF);
        always("Cpuid.cpuid", CPUID);
        always("Iret.iret", IRET);
        always("SystemCalls.intN", INT);
        CHECKS.put("SystemCalls.int3", (c, g, i) -> trap(c, g, i, 3));
        always("SystemCalls.int1", INT1);
        CHECKS.put(
                "ControlRegisters.wbinvd",
                (c, g, i) -> {
                    if (c.cpl == 0) {
                        instruction(c, g, i, i.row.mnemonic.equals("INVD") ? INVD : WBINVD);
                    }
                });
        CHECKS.put(
                "Moves.pause",
                (c, g, i) -> {
                    if (i.r1 == Cpu.RAX) {
                        instruction(c, g, i, PAUSE);
                    }
                });
        privileged("ControlRegisters.hlt", HLT);
        privileged("ControlRegisters.invlpg", INVLPG);
        CHECKS.put(
                "ControlRegisters.invpcid",
                (c, g, i) -> {
                    if (c.cpl == 0 && (g.moreInstructions & 1 << 2) != 0) {
                        throw g.exit(c, INVPCID, 0, 0, c.nextRip(i.end));
                    }
                });
        CHECKS.put(
                "ControlRegisters.xsetbv",
                (c, g, i) -> allowed(c, g, i, false, (c.cr4 & OSXSAVE) != 0 ? XSETBV : -1));
        CHECKS.put("MsrAccess.rdmsr", (c, g, i) -> msr(c, g, i, 0));
        CHECKS.put("MsrAccess.wrmsr", (c, g, i) -> msr(c, g, i, 1));
        CHECKS.put(
                "Hypercalls.call",
                (c, g, i) -> {
                    if (i.row.mnemonic.equals("VMCALL") && c.cpuid.isAmd()) {
                        throw c.ud(); // that is Intel's
                    }
                    instruction(c, g, i, VMMCALL);
                });
        privileged("Virtualization.vmrun", VMRUN);
        privileged("Virtualization.vmload", VMLOAD);
        privileged("Virtualization.vmsave", VMSAVE);
        privileged("Virtualization.stgi", STGI);
        privileged("Virtualization.clgi", CLGI);
        privileged("Virtualization.invlpga", INVLPGA);
    }

    private Intercepts() {}

    /** What runs instructions of a row, with a look at who wants to know of them. */
    public static Exec with(Row row, Exec e) {
        Check check = find(row);
        if (check == null) {
            return e;
        }
        return (c, i) -> {
            GuestMode g = c.guest;
            if (g != null) {
                check.check(c, g, i);
            }
            e.exec(c, i);
        };
    }

    private static @Nullable Check find(Row row) {
        return CHECKS.get(row.semantics);
    }

    private static void instruction(Cpu c, GuestMode g, Insn i, int bit) {
        if ((g.instructions >>> bit & 1) != 0) {
            throw g.exit(c, FIRST + bit, 0, 0, c.nextRip(i.end));
        }
    }

    /** For one that user code may run only if a bit allows it. */
    private static void allowed(Cpu c, GuestMode g, Insn i, boolean toAll, int bit) {
        if ((c.cpl == 0 || toAll) && bit >= 0) {
            instruction(c, g, i, bit);
        }
    }

    private static void trap(Cpu c, GuestMode g, Insn i, int vector) {
        if (g.wants(vector)) {
            throw g.exit(c, GuestMode.EXCEPTION + vector, 0, 0, c.nextRip(i.end));
        }
    }

    // ---- registers

    private static void access(Cpu c, GuestMode g, Insn i, int wanted, int register, int code) {
        if ((wanted >>> register & 1) != 0) {
            throw g.exit(c, code + register, 0, 0, c.nextRip(i.end));
        }
    }

    private static void control(Cpu c, GuestMode g, Insn i, boolean write) {
        boolean there = i.reg == 0 || i.reg >= 2 && i.reg <= 4 || i.reg == 8;
        if (c.cpl != 0 || !there) {
            return;
        }
        long value = c.reg(i.modrm & 7 | (i.rex & 1) << 3, c.mode64 ? 8 : 4);
        if (!write) {
            access(c, g, i, g.controlReads, i.reg, CR_READ);
        } else if (i.reg == 0 && !ControlRegisters.refuses(c, 0, value)) {
            writeCr0(c, g, i, value);
        } else if (!ControlRegisters.refuses(c, i.reg, value)) {
            access(c, g, i, g.controlWrites, i.reg, CR_WRITE);
        }
    }

    private static void writeCr0(Cpu c, GuestMode g, Insn i, long value) {
        if (c.cpl == 0) {
            access(c, g, i, g.controlWrites, 0, CR_WRITE);
            if (((value ^ c.cr0) & ~TS_AND_MP) != 0) {
                instruction(c, g, i, SELECTIVE_CR0);
            }
        }
    }

    private static void debug(Cpu c, GuestMode g, Insn i, boolean write) {
        if (c.cpl == 0) {
            int wanted = write ? g.debugWrites : g.debugReads;
            access(c, g, i, wanted, i.reg & 15, write ? DR_WRITE : DR_READ);
        }
    }

    // ---- MSRs and ports

    /** Two bits for each MSR of three ranges, the second for writes. All others leave. */
    private static void msr(Cpu c, GuestMode g, Insn i, int write) {
        if (c.cpl != 0 || (g.instructions >>> MSR & 1) == 0) {
            return;
        }
        int number = (int) c.r[Cpu.RCX];
        int range =
                switch (number >>> 13) {
                    case 0 -> 0;
                    case 0xc000_0000 >>> 13 -> 0x800;
                    case 0xc001_0000 >>> 13 -> 0x1000;
                    default -> -1;
                };
        int bit = (number & 0x1fff) * 2 + write;
        if (range < 0 || isSet(c, g.msrMap + range, bit)) {
            throw g.exit(c, FIRST + MSR, write, 0, c.nextRip(i.end));
        }
    }

    private static boolean isSet(Cpu c, long map, int bit) {
        long at = map + (bit >> 3);
        return !c.shared.memory.isRam(at, 1) || (c.shared.memory.read8(at) >> (bit & 7) & 1) != 0;
    }

    /**
     * Looks at an access to a port that the guest may make.
     *
     * @param how bits such as {@link #INPUT}
     */
    public static void port(Cpu c, Insn i, int port, int size, int how) {
        GuestMode g = c.guest;
        if (g == null || (g.instructions >>> IO & 1) == 0) {
            return;
        }
        boolean leaves = false;
        for (int k = 0; k < size; k++) {
            leaves |= isSet(c, g.ioMap, port + k);
        }
        if (leaves) {
            int segment = (how & STRING) != 0 ? i.segment << 10 : 0;
            long info = (long) port << 16 | segment | i.addressSize << 6 | size << 4 | how;
            throw g.exit(c, FIRST + IO, info, c.nextRip(i.end), 0);
        }
    }
}
