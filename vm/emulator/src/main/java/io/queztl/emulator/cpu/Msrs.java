package io.queztl.emulator.cpu;

import java.util.TreeMap;

/** MSRs that instructions use directly; SDM volume 4. */
public final class Msrs {
    /** The frequency of the TSC of a guest that was started here: it counts nanoseconds. */
    public static final long TSC_HERTZ = 1_000_000_000;

    /** IA32_STAR: segment selectors of SYSCALL. */
    public long star;

    /** IA32_LSTAR: 64-bit entry of SYSCALL. */
    public long lstar;

    /** IA32_CSTAR: compatibility-mode entry of SYSCALL. */
    public long cstar;

    /** IA32_FMASK: RFLAGS bits that SYSCALL clears. */
    public long fmask;

    /** IA32_KERNEL_GS_BASE. */
    public long kernelGsBase;

    /** IA32_TSC_AUX. */
    public long tscAux;

    /** IA32_ARCH_CAPABILITIES after power-on. */
    public long initialCapabilities;

    /** IA32_SYSENTER_CS. */
    public long sysenterCs;

    /** IA32_SYSENTER_ESP. */
    public long sysenterEsp;

    /** IA32_SYSENTER_EIP. */
    public long sysenterEip;

    /** IA32_PAT. */
    public long pat = 0x0007_0406_0007_0406L;

    /** The frequency of the TSC. */
    public long tscHertz = TSC_HERTZ;

    /** The TSC's actual or extrapolated value when the VM's clock was 0. */
    public long tscOffset;

    /** IA32_TSC_ADJUST. */
    public long tscAdjust;

    /** MSR_KVM_STEAL_TIME. */
    public long stealTime;

    /** Any other MSR that is plain storage, by number. */
    public final TreeMap<Integer, Long> others = new TreeMap<>();
}
