package io.queztl.machine.cpu;

import static io.queztl.machine.cpu.Feature.*;

import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/**
 * A CPU that guests can be given: what it has, from which all of CPUID follows. The x86-64-v models
 * have the instructions of the psABI level of that name, whatever else an accelerator has, and in
 * every version.
 *
 * @param name as on the command line
 * @param features its instructions
 * @param identity its vendor, family, address width and speculation controls
 */
public record CpuModel(String name, Set<Feature> features, CpuIdentity identity) {
    /**
     * The widest physical address of a portable model: UEFI firmware maps all of it, in pages of 2
     * MiB.
     */
    public static final int PHYSICAL_BITS = 40;

    /** System features, of no concern to applications: every model has those that there are. */
    private static final Set<Feature> SYSTEM =
            EnumSet.of(
                    VME,
                    DE,
                    PSE,
                    TSC,
                    MSR,
                    PAE,
                    MCE,
                    MCA,
                    SEP,
                    MTRR,
                    PGE,
                    PAT,
                    PSE36,
                    X2APIC,
                    TSC_DEADLINE,
                    FSGSBASE,
                    TSC_ADJUST,
                    SMEP,
                    INVPCID,
                    SMAP,
                    UMIP,
                    NX,
                    PDPE1GB,
                    RDTSCP,
                    RDRAND,
                    RDSEED,
                    RDPID,
                    LAHF_LM,
                    CLFLUSHOPT,
                    CLWB,
                    PREFETCHW,
                    ERMS,
                    FSRM);

    private static final Set<Feature> V1 =
            with(SYSTEM, FPU, CX8, CMOV, CLFLUSH, MMX, FXSR, SSE, SSE2, SYSCALL, LM);

    private static final Set<Feature> V2 = with(V1, PNI, SSSE3, CX16, SSE4_1, SSE4_2, POPCNT);

    private static final Set<Feature> V3 =
            with(V2, XSAVE, XSAVEOPT, XSAVEC, AVX, AVX2, BMI1, BMI2, F16C, FMA, ABM, MOVBE);

    /** Keeps its own copy of the features. */
    public CpuModel {
        features = Collections.unmodifiableSet(EnumSet.copyOf(features));
    }

    /** Creates a model of the software CPU. */
    public CpuModel(String name, Set<Feature> features) {
        this(name, features, CpuIdentity.SOFTWARE);
    }

    private static Set<Feature> with(Set<Feature> base, Feature... more) {
        EnumSet<Feature> all = EnumSet.copyOf(base);
        all.addAll(List.of(more));
        return all;
    }

    /**
     * The models of an accelerator, oldest first: each level of which it has all instructions, and
     * {@code max}, which is all that it has.
     */
    public static List<CpuModel> of(Set<Feature> available) {
        List<CpuModel> models = new ArrayList<>();
        addLevel(models, "x86-64-v1", V1, available);
        addLevel(models, "x86-64-v2", V2, available);
        addLevel(models, "x86-64-v3", V3, available);
        models.add(new CpuModel("max", available));
        return List.copyOf(models);
    }

    private static void addLevel(
            List<CpuModel> models, String name, Set<Feature> level, Set<Feature> available) {
        Set<Feature> missing = EnumSet.copyOf(level);
        missing.removeAll(available);
        if (SYSTEM.containsAll(missing)) {
            Set<Feature> there = EnumSet.copyOf(level);
            there.removeAll(missing);
            models.add(new CpuModel(name, there));
        }
    }

    /** Returns this model with one more feature, named {@code NAME,+feature}. */
    public CpuModel with(Feature feature) {
        return new CpuModel(name + ",+" + feature.text(), with(features, feature), identity);
    }

    /** Returns this model with another identity. */
    public CpuModel with(CpuIdentity other) {
        return new CpuModel(name, features, other);
    }

    /** Whether every x86-64 CPU has a feature. */
    static boolean isBaseline(Feature feature) {
        return V1.contains(feature) && !SYSTEM.contains(feature)
                || feature == TSC
                || feature == MSR
                || feature == PAE;
    }

    /** True if the model has the feature. */
    public boolean has(Feature feature) {
        return features.contains(feature);
    }

    /**
     * What CPUID says on one of the vCPUs of a VM.
     *
     * @param index of the vCPU
     * @param count how many there are
     * @param hertz the frequency of their TSC
     */
    public List<CpuidLeaf> cpuid(int index, int count, long hertz) {
        return cpuid(index, new Topology(count, 1), hertz);
    }

    /** As {@link #cpuid(int, int, long)}, for a VM that may have several packages. */
    public List<CpuidLeaf> cpuid(int index, Topology topology, long hertz) {
        return new CpuidLeaves(this, index, topology, hertz).list();
    }
}
