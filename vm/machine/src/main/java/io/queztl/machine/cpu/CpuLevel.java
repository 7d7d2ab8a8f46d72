package io.queztl.machine.cpu;

import static io.queztl.machine.cpu.Feature.*;

import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The named CPU models, oldest first. Each is the same CPU under every accelerator and on every
 * host: the instructions of a psABI level, and the system features of the oldest CPUs of that level
 * from both vendors.
 *
 * <p>They claim to be Intel's, since KVM on AMD emulates SYSENTER for 32-bit programs, whereas its
 * SYSCALL on Intel cuts the kernel's address to 32 bits. They have no speculation controls, deny no
 * flaw, and offer no hypercall.
 */
public enum CpuLevel {
    /** With the family and model of a Pentium 4. */
    V1("x86-64-v1", 0xf61),
    /** With those of Nehalem. */
    V2("x86-64-v2", 0x1_06a3),
    /** With those of Haswell. */
    V3("x86-64-v3", 0x3_06c4);

    /** The address width of Intel's desktops and laptops. */
    static final int PHYSICAL_BITS = 39;

    private final String text;
    private final int signature;

    CpuLevel(String text, int signature) {
        this.text = text;
        this.signature = signature;
    }

    /** Returns the name in {@code --cpu}. */
    public String text() {
        return text;
    }

    /** Returns the level with a name, or null. */
    public static @Nullable CpuLevel named(String name) {
        for (CpuLevel level : values()) {
            if (level.text.equals(name)) {
                return level;
            }
        }
        return null;
    }

    /** Returns the newest level that needs no other features, or null. */
    public static @Nullable CpuLevel best(Set<Feature> available) {
        CpuLevel best = null;
        for (CpuLevel level : values()) {
            best = available.containsAll(level.features()) ? level : best;
        }
        return best;
    }

    /** Returns the features that KVM provides even if the host's CPU lacks them. */
    public static Set<Feature> emulatedByKvm() {
        return EnumSet.of(X2APIC, TSC_DEADLINE, TSC_ADJUST);
    }

    /** Returns the features that every x86-64 CPU has. */
    static Set<Feature> baseline() {
        return EnumSet.of(
                FPU, TSC, MSR, PAE, CX8, CMOV, CLFLUSH, MMX, FXSR, SSE, SSE2, SYSCALL, LM);
    }

    /** Returns its features. */
    public Set<Feature> features() {
        Set<Feature> all = baseline();
        all.addAll(emulatedByKvm());
        all.addAll(List.of(DE, PSE, MCE, MCA, SEP, MTRR, PGE, PAT, PSE36, NX));
        if (this != V1) {
            all.addAll(List.of(PNI, SSSE3, CX16, SSE4_1, SSE4_2, POPCNT, LAHF_LM, RDTSCP));
        }
        if (this == V3) {
            all.addAll(List.of(XSAVE, AVX, AVX2, BMI1, BMI2, F16C, FMA, ABM, MOVBE));
            all.addAll(List.of(XSAVEOPT, FSGSBASE, SMEP, RDRAND));
        }
        return all;
    }

    private CpuIdentity identity(int physicalBits) {
        return new CpuIdentity(
                CpuIdentity.INTEL,
                signature,
                physicalBits,
                Set.of(),
                CpuIdentity.SOFTWARE.caches(),
                false);
    }

    /** Returns the model on a host with an address width. */
    CpuModel model(int hostBits) {
        return new CpuModel(text, features(), identity(Math.min(hostBits, PHYSICAL_BITS)));
    }

    /** Whether a guest has seen one of these CPUs, with any address width. */
    static boolean includes(CpuIdentity seen) {
        for (CpuLevel level : values()) {
            if (level.identity(seen.physicalBits()).equals(seen)) {
                return true;
            }
        }
        return false;
    }
}
