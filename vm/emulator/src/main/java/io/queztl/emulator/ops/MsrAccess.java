package io.queztl.emulator.ops;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.decode.Insn;
import io.queztl.machine.cpu.CpuModel;
import io.queztl.machine.cpu.CpuTrait;
import io.queztl.machine.cpu.Feature;
import java.util.Map;
import java.util.Set;

/**
 * RDMSR and WRMSR (SDM volume 4; APM volume 2, appendix A). An MSR that is not here is #GP(0), as
 * on hardware.
 */
public final class MsrAccess {
    private static final int TSC = 0x10, APIC_BASE = 0x1b, TSC_ADJUST = 0x3b;
    private static final int MTRR_CAP = 0xfe, MTRR_DEFAULT_TYPE = 0x2ff, PAT = 0x277;
    private static final int SYSENTER_CS = 0x174, SYSENTER_ESP = 0x175, SYSENTER_EIP = 0x176;
    private static final int DEBUG_CONTROL = 0x1d9;
    private static final int MISC_ENABLE = 0x1a0, PATCH_LEVEL = 0x8b, TSC_DEADLINE = 0x6e0;
    private static final int EFER = 0xc000_0080, STAR = 0xc000_0081, LSTAR = 0xc000_0082;
    private static final int CSTAR = 0xc000_0083, FMASK = 0xc000_0084;
    private static final int FS_BASE = 0xc000_0100, GS_BASE = 0xc000_0101;
    private static final int KERNEL_GS_BASE = 0xc000_0102, TSC_AUX = 0xc000_0103;
    private static final int VM_HSAVE_PA = 0xc001_0117;
    private static final int HWCR = 0xc001_0015, DE_CFG = 0xc001_1029;
    private static final int MCG_CAP = 0x179, MCG_STATUS = 0x17a, MCG_CTL = 0x17b;

    /** Four event selections, then four counters. */
    private static final int PERFORMANCE = 0xc001_0000;

    /** Control, status, address, miscellaneous. */
    private static final int MACHINE_CHECK_BANK = 0x400;

    /** Machine checks have a control register, and no banks. */
    private static final long MCG_CAPABILITIES = 1 << 8;

    /** IA32_EFER: SCE, LME, LMA, NXE, AUTOIBRS. */
    private static final long EFER_SCE = 1, EFER_LME = 1 << 8, EFER_LMA = 1 << 10;

    private static final long EFER_NXE = 1 << 11, EFER_SVME = 1 << 12, EFER_AUTOIBRS = 1 << 21;

    /** Eight variable ranges, fixed ranges, write-combining. */
    private static final long MTRR_CAPABILITIES = 0x508;

    private static final int VARIABLE_MTRRS = 8;

    /**
     * Storage: MSRs of AMD CPUs that kernels read, and may write, without asking first, with their
     * values after reset. They change nothing here.
     */
    private static final Map<Integer, Long> STORAGE =
            Map.ofEntries(
                    Map.entry(MISC_ENABLE, 1L),
                    Map.entry(MCG_STATUS, 0L),
                    Map.entry(MCG_CTL, 0L),
                    Map.entry(0xc001_0010, 0L), // SYSCFG
                    Map.entry(HWCR, 1L << 24), // TSC counts at the P0 frequency
                    Map.entry(0xc001_001a, 0L), // TOP_MEM
                    Map.entry(0xc001_001d, 0L), // TOP_MEM2
                    Map.entry(0xc001_001f, 0L), // NB_CFG
                    Map.entry(0xc001_0055, 0L), // INT_PENDING
                    Map.entry(0xc001_0058, 0L), // MMIO_CONF_BASE
                    Map.entry(0xc001_0061, 0L), // P-state limit
                    Map.entry(0xc001_0062, 0L), // P-state control
                    Map.entry(0xc001_0063, 0L), // P-state status
                    Map.entry(0xc001_0114, 0L), // VM_CR
                    Map.entry(0xc001_0140, 0L), // OSVW length
                    Map.entry(0xc001_0141, 0L), // OSVW status
                    Map.entry(0xc001_1002, 0L), // CPUID feature overrides
                    Map.entry(0xc001_1004, 0L),
                    Map.entry(0xc001_1005, 0L),
                    Map.entry(0xc001_1020, 0L), // LS_CFG
                    Map.entry(0xc001_1021, 0L), // IC_CFG
                    Map.entry(0xc001_1022, 0L), // DC_CFG
                    Map.entry(0xc001_1023, 0L), // TW_CFG
                    Map.entry(0xc001_102a, 0L), // CU_CFG2
                    Map.entry(0xc001_102c, 0L), // FP_CFG
                    Map.entry(DE_CFG, 2L)); // LFENCE is serializing

    /** Read-only, as hardware has it; writes of microcode loaders are dropped. */
    private static final long MICROCODE_LEVEL = 0x0b00_21ffL;

    private MsrAccess() {}

    /** Puts the MSRs that are plain storage into their state after power-on. */
    static void powerOn(Cpu c) {
        c.msrs.stealTime = 0;
        c.msrs.others.putAll(STORAGE);
        c.msrs.others.put(MCG_CAP, MCG_CAPABILITIES);
        // Write-back everywhere, as firmware would leave it.
        c.msrs.others.put(MTRR_DEFAULT_TYPE, 0x806L);
        if (c.cpuid.has(CpuTrait.ARCH_CAPABILITIES)) {
            c.msrs.others.put(CpuTrait.CAPABILITIES_MSR, c.msrs.initialCapabilities);
        }
    }

    private static boolean isMtrr(int msr) {
        return msr >= 0x200 && msr < 0x200 + 2 * VARIABLE_MTRRS
                || msr == 0x250
                || msr == 0x258
                || msr == 0x259
                || msr >= 0x268 && msr <= 0x26f
                || msr == MTRR_DEFAULT_TYPE;
    }

    /** RDMSR. */
    public static void rdmsr(Cpu c, Insn i) {
        ControlRegisters.requireSupervisor(c);
        long value = read(c, (int) c.r[Cpu.RCX]);
        c.r[Cpu.RAX] = value & 0xffff_ffffL;
        c.r[Cpu.RDX] = value >>> 32;
    }

    /** WRMSR. */
    public static void wrmsr(Cpu c, Insn i) {
        ControlRegisters.requireSupervisor(c);
        long value = c.r[Cpu.RDX] << 32 | c.r[Cpu.RAX] & 0xffff_ffffL;
        if (!write(c, (int) c.r[Cpu.RCX], value)) {
            throw c.gp(0);
        }
    }

    private static long read(Cpu c, int msr) {
        if (isLocalApic(msr)) {
            if (!c.interrupts.hasMsr(msr, false)) {
                throw c.gp(0);
            }
            long value = c.interrupts.readMsr(msr);
            return msr == TSC_DEADLINE && value != 0 ? TimeStamp.at(c, value) : value;
        }
        return switch (msr) {
            case TSC -> TimeStamp.read(c);
            case APIC_BASE -> c.interrupts.apicBase();
            case TSC_ADJUST -> c.msrs.tscAdjust;
            case PATCH_LEVEL -> MICROCODE_LEVEL;
            case MTRR_CAP -> MTRR_CAPABILITIES;
            case MCG_CAP -> MCG_CAPABILITIES;
            case DEBUG_CONTROL -> 0;
            case SYSENTER_CS -> c.msrs.sysenterCs;
            case SYSENTER_ESP -> c.msrs.sysenterEsp;
            case SYSENTER_EIP -> c.msrs.sysenterEip;
            case PAT -> c.msrs.pat;
            case EFER -> c.efer;
            case STAR -> c.msrs.star;
            case LSTAR -> c.msrs.lstar;
            case CSTAR -> c.msrs.cstar;
            case FMASK -> c.msrs.fmask;
            case FS_BASE -> c.base[Cpu.FS];
            case GS_BASE -> c.base[Cpu.GS];
            case KERNEL_GS_BASE -> c.msrs.kernelGsBase;
            case TSC_AUX -> c.msrs.tscAux;
            case StealTime.MSR -> c.msrs.stealTime;
            case KvmClock.SYSTEM_TIME, KvmClock.WALL_CLOCK -> c.msrs.others.getOrDefault(msr, 0L);
            default -> {
                if (countsNothing(msr) || isBankOfKvm(c, msr) || isEmptyOnIntel(c, msr)) {
                    yield 0;
                }
                if (!isStored(c, msr)) {
                    throw c.gp(0);
                }
                yield c.msrs.others.getOrDefault(msr, 0L);
            }
        };
    }

    /**
     * The performance counters that every AMD64 CPU has, and the addresses of machine checks as the
     * Pentium had them. They read as 0 whatever is written, by which kernels see that nothing
     * counts.
     */
    private static boolean countsNothing(int msr) {
        return msr >= PERFORMANCE && msr < PERFORMANCE + 8 || msr == 0 || msr == 1;
    }

    /**
     * KVM has one bank of machine checks, which reads as 0 here. Only a state with MCG_CAP is
     * certain not to have been under KVM.
     */
    private static boolean isBankOfKvm(Cpu c, int msr) {
        return msr >= MACHINE_CHECK_BANK
                && msr < MACHINE_CHECK_BANK + 4
                && !c.msrs.others.containsKey(MCG_CAP);
    }

    /**
     * PLATFORM_ID, SMI_COUNT, PLATFORM_INFO and MISC_FEATURES_ENABLES, which kernels expect of any
     * Intel CPU.
     */
    private static boolean isEmptyOnIntel(Cpu c, int msr) {
        return !c.cpuid.isAmd() && (msr == 0x17 || msr == 0x34 || msr == 0xce || msr == 0x140);
    }

    private static boolean isStored(Cpu c, int msr) {
        return isMtrr(msr)
                || STORAGE.containsKey(msr)
                || isOfHypervisor(c, msr)
                || SpeculationMsrs.isReadable(c, msr);
    }

    /** Returns what SYSENTER_ESP and SYSENTER_EIP keep of a value: AMD's have 32 bits. */
    public static long sysenterAddress(Cpu c, long value) {
        return c.cpuid.isAmd() ? value & 0xffff_ffffL : value;
    }

    private static boolean isLocalApic(int msr) {
        return msr >= 0x800 && msr <= 0x8ff || msr == TSC_DEADLINE;
    }

    /** The MSR with a hypervisor's save area; this CPU stores that state elsewhere. */
    private static boolean isOfHypervisor(Cpu c, int msr) {
        return msr == VM_HSAVE_PA && c.has(Feature.SVM);
    }

    /** Returns false for #GP(0). */
    private static boolean write(Cpu c, int msr, long value) {
        if (isLocalApic(msr)) {
            // The local APIC counts the VM's clock: a deadline in guest TSC is moved there. 0
            // disarms, so a deadline of long ago must not become 0.
            long raw =
                    msr == TSC_DEADLINE && value != 0
                            ? Math.max(1, TimeStamp.clockAt(c, value))
                            : value;
            boolean ok = c.interrupts.hasMsr(msr, true) && c.interrupts.writeMsr(msr, raw);
            if (c.guest != null || c.interruptWaits()) {
                c.attend(Cpu.ATTENTION_INTERRUPT);
            }
            return ok;
        }
        switch (msr) {
            case TSC -> {
                long before = c.msrs.tscOffset;
                TimeStamp.set(c, value, c.clock.nanos());
                c.msrs.tscAdjust += c.msrs.tscOffset - before;
                KvmClock.update(c);
            }
            case TSC_ADJUST -> {
                c.msrs.tscOffset += value - c.msrs.tscAdjust;
                c.msrs.tscAdjust = value;
                KvmClock.update(c);
            }
            case APIC_BASE -> {
                boolean ok = value >>> c.cpuid.physicalBits() == 0 && c.interrupts.apicBase(value);
                c.mem.flushAll();
                c.attend(Cpu.ATTENTION_INTERRUPT);
                return ok;
            }
            case PATCH_LEVEL -> {}
            case DEBUG_CONTROL -> {
                return value == 0; // there are no branch records, nor traps of branches
            }
            case 0xc001_0020 -> {} // microcode loader

            case SYSENTER_CS -> c.msrs.sysenterCs = value & 0xffff_ffffL;
            case SYSENTER_ESP -> c.msrs.sysenterEsp = sysenterAddress(c, value);
            case SYSENTER_EIP -> c.msrs.sysenterEip = sysenterAddress(c, value);
            case PAT -> {
                if (!validPat(value)) {
                    return false;
                }
                c.msrs.pat = value;
            }
            case EFER -> {
                return writeEfer(c, value);
            }
            case STAR -> c.msrs.star = value;
            case LSTAR -> {
                if (!Segmentation.canonical(c, value)) {
                    return false;
                }
                c.msrs.lstar = value;
            }
            case CSTAR -> {
                if (!Segmentation.canonical(c, value)) {
                    return false;
                }
                c.msrs.cstar = value;
            }
            case FMASK -> c.msrs.fmask = value & 0xffff_ffffL;
            case FS_BASE -> {
                if (!Segmentation.canonical(c, value)) {
                    return false;
                }
                SystemCalls.setBase(c, Cpu.FS, value);
            }
            case GS_BASE -> {
                if (!Segmentation.canonical(c, value)) {
                    return false;
                }
                SystemCalls.setBase(c, Cpu.GS, value);
            }
            case KERNEL_GS_BASE -> {
                if (!Segmentation.canonical(c, value)) {
                    return false;
                }
                c.msrs.kernelGsBase = value;
            }
            case TSC_AUX -> c.msrs.tscAux = value & 0xffff_ffffL;
            case KvmClock.SYSTEM_TIME -> {
                return KvmClock.systemTime(c, value);
            }
            case StealTime.MSR -> {
                return StealTime.write(c, value);
            }
            case KvmClock.WALL_CLOCK -> {
                return KvmClock.wallClock(c, value);
            }
            case VM_HSAVE_PA -> {
                boolean page = (value & 4095) == 0 && value >>> CpuModel.PHYSICAL_BITS == 0;
                if (!page || !isOfHypervisor(c, msr)) {
                    return false;
                }
                c.msrs.others.put(msr, value);
            }
            default -> {
                if (countsNothing(msr)
                        || isBankOfKvm(c, msr)
                        || isEmptyOnIntel(c, msr)
                        || SpeculationMsrs.write(c, msr, value)) {
                    return true;
                }
                if (isMtrr(msr) ? !validMtrr(msr, value) : !STORAGE.containsKey(msr)) {
                    return false;
                }
                c.msrs.others.put(msr, value);
            }
        }
        return true;
    }

    private static boolean validPat(long value) {
        for (int k = 0; k < 64; k += 8) {
            int type = (int) (value >>> k) & 0xff;
            if (type > 7 || type == 2 || type == 3) {
                return false;
            }
        }
        return true;
    }

    private static boolean validType(long type) {
        return type == 0 || type == 1 || type >= 4 && type <= 6;
    }

    private static boolean validMtrr(int msr, long value) {
        if (msr == MTRR_DEFAULT_TYPE) {
            return (value & ~0xcffL) == 0 && validType(value & 0xff);
        }
        if (msr < 0x200 + 2 * VARIABLE_MTRRS) {
            if (value >>> CpuModel.PHYSICAL_BITS != 0) {
                return false;
            }
            return (msr & 1) == 0
                    ? (value & 0xf00) == 0 && validType(value & 0xff)
                    : (value & 0x7ff) == 0;
        }
        for (int k = 0; k < 64; k += 8) {
            // AMD's RdMem and WrMem bits may be there.
            if ((value >>> k & 0xe0) != 0 || !validType(value >>> k & 0x7)) {
                return false;
            }
        }
        return true;
    }

    /** The bits of IA32_EFER that may be set when it is written. */
    static long eferWritable(Set<Feature> features) {
        return EFER_SCE
                | EFER_LME
                | EFER_LMA
                | EFER_AUTOIBRS
                | (features.contains(Feature.SVM) ? EFER_SVME : 0)
                | (features.contains(Feature.NX) ? EFER_NXE : 0);
    }

    private static boolean writeEfer(Cpu c, long value) {
        if ((value & ~eferWritable(c.cpuid.features())) != 0
                || ((value ^ c.efer) & EFER_LME) != 0 && (c.cr0 & 1L << 31) != 0) {
            return false;
        }
        long changed = value ^ c.efer;
        c.efer = value & ~EFER_LMA | c.efer & EFER_LMA;
        if ((changed & EFER_NXE) != 0) {
            c.mem.flushAll();
        }
        c.updateMode();
        return true;
    }

    // ---- snapshots

    /** Collects every MSR that is not part of another register, for a snapshot. */
    public static void save(Cpu c, Map<Integer, Long> into) {
        into.putAll(c.msrs.others);
        into.put(TSC_ADJUST, c.msrs.tscAdjust);
        into.put(APIC_BASE, c.interrupts.apicBase());
        into.put(SYSENTER_CS, c.msrs.sysenterCs);
        into.put(SYSENTER_ESP, c.msrs.sysenterEsp);
        into.put(SYSENTER_EIP, c.msrs.sysenterEip);
        into.put(PAT, c.msrs.pat);
        into.put(STAR, c.msrs.star);
        into.put(LSTAR, c.msrs.lstar);
        into.put(CSTAR, c.msrs.cstar);
        into.put(FMASK, c.msrs.fmask);
        into.put(KERNEL_GS_BASE, c.msrs.kernelGsBase);
        into.put(TSC_AUX, c.msrs.tscAux);
        if (c.msrs.stealTime != 0) {
            into.put(StealTime.MSR, c.msrs.stealTime);
        }
    }

    /**
     * Restores what {@link #save} collected, or another accelerator: MSRs that this CPU does not
     * have are left out, those that are missing are as after power-on.
     */
    public static void restore(Cpu c, Map<Integer, Long> from) {
        c.msrs.stealTime = 0;
        c.msrs.others.clear();
        c.msrs.others.putAll(STORAGE);
        for (Map.Entry<Integer, Long> e : from.entrySet()) {
            long value = e.getValue();
            switch (e.getKey()) {
                case TSC_ADJUST -> c.msrs.tscAdjust = value;
                case SYSENTER_CS -> c.msrs.sysenterCs = value;
                case SYSENTER_ESP -> c.msrs.sysenterEsp = value;
                case SYSENTER_EIP -> c.msrs.sysenterEip = value;
                case PAT -> c.msrs.pat = value;
                case STAR -> c.msrs.star = value;
                case LSTAR -> c.msrs.lstar = value;
                case CSTAR -> c.msrs.cstar = value;
                case FMASK -> c.msrs.fmask = value;
                case KERNEL_GS_BASE -> c.msrs.kernelGsBase = value;
                case TSC_AUX -> c.msrs.tscAux = value;
                case StealTime.MSR -> StealTime.write(c, value);
                case TSC, FS_BASE, GS_BASE, EFER, APIC_BASE -> {}
                default -> {
                    int msr = e.getKey();
                    if (isStored(c, msr)
                            || msr == MCG_CAP
                            || msr == KvmClock.SYSTEM_TIME
                            || msr == KvmClock.WALL_CLOCK) {
                        c.msrs.others.put(msr, value);
                    }
                }
            }
        }
    }
}
