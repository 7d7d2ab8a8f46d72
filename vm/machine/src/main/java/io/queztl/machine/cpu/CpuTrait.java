package io.queztl.machine.cpu;

import static io.queztl.machine.cpu.Feature.Register.EAX;
import static io.queztl.machine.cpu.Feature.Register.EBX;
import static io.queztl.machine.cpu.Feature.Register.ECX;
import static io.queztl.machine.cpu.Feature.Register.EDX;

import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/**
 * What a CPU reports about its behaviour, above all its speculation. A kernel chooses its
 * mitigations by these bits, and by vendor and model (SDM volume 2, CPUID; SDM volume 4,
 * IA32_ARCH_CAPABILITIES; APM volume 3, appendix E).
 */
public enum CpuTrait {
    MD_CLEAR(Kind.GUARANTEE, 7, 0, EDX, 10),
    SPEC_CTRL(Kind.CONTROL, 7, 0, EDX, 26),
    STIBP(Kind.CONTROL, 7, 0, EDX, 27),
    FLUSH_L1D(Kind.CONTROL, 7, 0, EDX, 28),
    ARCH_CAPABILITIES(Kind.CONTROL, 7, 0, EDX, 29),
    SSBD(Kind.CONTROL, 7, 0, EDX, 31),

    PSFD(Kind.CONTROL, 7, 2, EDX, 0),
    IPRED_CTRL(Kind.CONTROL, 7, 2, EDX, 1),
    RRSBA_CTRL(Kind.CONTROL, 7, 2, EDX, 2),
    DDPD_U(Kind.CONTROL, 7, 2, EDX, 3),
    BHI_CTRL(Kind.CONTROL, 7, 2, EDX, 4),
    MCDT_NO(Kind.GUARANTEE, 7, 2, EDX, 5),

    XSAVEERPTR(Kind.GUARANTEE, 0x8000_0008, 0, EBX, 2),
    WBNOINVD(Kind.GUARANTEE, 0x8000_0008, 0, EBX, 9),
    AMD_IBPB(Kind.CONTROL, 0x8000_0008, 0, EBX, 12),
    AMD_IBRS(Kind.CONTROL, 0x8000_0008, 0, EBX, 14),
    AMD_STIBP(Kind.CONTROL, 0x8000_0008, 0, EBX, 15),
    AMD_STIBP_ALWAYS_ON(Kind.GUARANTEE, 0x8000_0008, 0, EBX, 17),
    AMD_IBRS_SAME_MODE(Kind.GUARANTEE, 0x8000_0008, 0, EBX, 19),
    AMD_SSBD(Kind.CONTROL, 0x8000_0008, 0, EBX, 24),
    VIRT_SSBD(Kind.CONTROL, 0x8000_0008, 0, EBX, 25),
    AMD_SSB_NO(Kind.GUARANTEE, 0x8000_0008, 0, EBX, 26),
    AMD_PSFD(Kind.CONTROL, 0x8000_0008, 0, EBX, 28),
    BTC_NO(Kind.GUARANTEE, 0x8000_0008, 0, EBX, 29),
    AMD_IBPB_RET(Kind.GUARANTEE, 0x8000_0008, 0, EBX, 30),

    LFENCE_RDTSC(Kind.GUARANTEE, 0x8000_0021, 0, EAX, 2),
    VERW_CLEAR(Kind.GUARANTEE, 0x8000_0021, 0, EAX, 5),
    NULL_SEL_CLR_BASE(Kind.GUARANTEE, 0x8000_0021, 0, EAX, 6),
    AUTOIBRS(Kind.CONTROL, 0x8000_0021, 0, EAX, 8),
    SBPB(Kind.CONTROL, 0x8000_0021, 0, EAX, 27),
    IBPB_BRTYPE(Kind.GUARANTEE, 0x8000_0021, 0, EAX, 28),
    SRSO_NO(Kind.GUARANTEE, 0x8000_0021, 0, EAX, 29),
    SRSO_USER_KERNEL_NO(Kind.GUARANTEE, 0x8000_0021, 0, EAX, 30),
    TSA_SQ_NO(Kind.GUARANTEE, 0x8000_0021, 0, ECX, 1),
    TSA_L1_NO(Kind.GUARANTEE, 0x8000_0021, 0, ECX, 2),

    // Bits of IA32_ARCH_CAPABILITIES.
    RDCL_NO(Kind.GUARANTEE, 0),
    IBRS_ALL(Kind.GUARANTEE, 1),
    RSBA(Kind.FLAW, 2),
    SKIP_L1DFL_VMENTRY(Kind.GUARANTEE, 3),
    SSB_NO(Kind.GUARANTEE, 4),
    MDS_NO(Kind.GUARANTEE, 5),
    PSCHANGE_MC_NO(Kind.GUARANTEE, 6),
    TSX_CTRL(Kind.CONTROL, 7),
    TAA_NO(Kind.GUARANTEE, 8),
    SBDR_SSDP_NO(Kind.GUARANTEE, 13),
    FBSDP_NO(Kind.GUARANTEE, 14),
    PSDP_NO(Kind.GUARANTEE, 15),
    FB_CLEAR(Kind.GUARANTEE, 17),
    RRSBA(Kind.FLAW, 19),
    BHI_NO(Kind.GUARANTEE, 20),
    PBRSB_NO(Kind.GUARANTEE, 24),
    GDS_NO(Kind.GUARANTEE, 26),
    RFDS_NO(Kind.GUARANTEE, 27),
    RFDS_CLEAR(Kind.GUARANTEE, 28),
    ITS_NO(Kind.GUARANTEE, 62);

    /** What happens to a guest that continues on a CPU which differs in the trait. */
    public enum Kind {
        /** A register or a bit in one: the guest faults on a CPU without it. */
        CONTROL,
        /** The guest omits a precaution, so it is unprotected on a CPU without it. */
        GUARANTEE,
        /** A guest that has not seen it is unprotected on a CPU with it. */
        FLAW
    }

    /** The number of IA32_ARCH_CAPABILITIES. */
    public static final int CAPABILITIES_MSR = 0x10a;

    private static final int IN_MSR = -1;

    private final Kind kind;
    private final int leaf;
    private final int subleaf;
    private final int register;
    private final int bit;

    CpuTrait(Kind kind, int leaf, int subleaf, int register, int bit) {
        this.kind = kind;
        this.leaf = leaf;
        this.subleaf = subleaf;
        this.register = register;
        this.bit = bit;
    }

    CpuTrait(Kind kind, int bit) {
        this(kind, IN_MSR, 0, 0, bit);
    }

    public Kind kind() {
        return kind;
    }

    /** Returns the name that messages and {@code --cpu} use. */
    public String text() {
        return name().toLowerCase(Locale.ROOT);
    }

    /**
     * Returns the traits that a CPU reports.
     *
     * @param capabilities its IA32_ARCH_CAPABILITIES; ignored if CPUID does not report that
     */
    public static Set<CpuTrait> of(List<CpuidLeaf> leaves, long capabilities) {
        Set<CpuTrait> traits = EnumSet.noneOf(CpuTrait.class);
        for (CpuTrait trait : values()) {
            long bits =
                    trait.leaf != IN_MSR
                            ? CpuidLeaf.result(leaves, trait.leaf, trait.subleaf, trait.register)
                            : traits.contains(ARCH_CAPABILITIES) ? capabilities : 0;
            if ((bits >>> trait.bit & 1) != 0) {
                traits.add(trait);
            }
        }
        return traits;
    }

    /** Returns the value of IA32_ARCH_CAPABILITIES that reports the traits. */
    public static long capabilities(Set<CpuTrait> traits) {
        return bits(traits, IN_MSR, 0, 0);
    }

    /** Returns the bits that report the traits in one result of CPUID. */
    static long bits(Set<CpuTrait> traits, int leaf, int subleaf, int register) {
        long bits = 0;
        for (CpuTrait trait : traits) {
            if (trait.leaf == leaf && trait.subleaf == subleaf && trait.register == register) {
                bits |= 1L << trait.bit;
            }
        }
        return bits;
    }
}
