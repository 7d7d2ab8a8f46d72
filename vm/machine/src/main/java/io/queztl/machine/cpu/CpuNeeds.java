package io.queztl.machine.cpu;

import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What a running guest relies on in its CPU, and whether another host can provide that.
 *
 * @param names those of its {@link Feature}s and {@link CpuTrait}s, {@code vendor=NAME} and {@code
 *     phys-bits=N}. They are text because they travel between versions; an unknown name counts as a
 *     missing feature.
 */
public record CpuNeeds(List<String> names) {
    private static final String VENDOR = "vendor=", WIDTH = "phys-bits=";

    /**
     * Further names: the guest has a {@link CpuLevel}; its vCPUs wake each other by their vendor's
     * hypercall. Earlier versions ignore them, because of the prefix.
     */
    private static final String ANY_VENDOR = VENDOR + "any", SAME_VENDOR = VENDOR + "same";

    /** In EDX of CPUID leaf 1: there are several processors. */
    private static final int HTT = 1 << 28;

    /** Copies the list. */
    public CpuNeeds {
        names = List.copyOf(names);
    }

    /** Returns the needs of the guest that a vCPU runs. */
    public static CpuNeeds of(CpuState state) {
        boolean smp = (CpuidLeaf.result(state.cpuid(), 1, 0, Feature.Register.EDX) & HTT) != 0;
        return of(Feature.of(state.cpuid()), CpuIdentity.of(state), smp);
    }

    /** Returns the needs of a guest that has seen one such CPU. */
    public static CpuNeeds of(Set<Feature> features, CpuIdentity identity) {
        return of(features, identity, false);
    }

    static CpuNeeds of(Set<Feature> features, CpuIdentity identity, boolean smp) {
        List<String> names = new ArrayList<>();
        features.forEach(feature -> names.add(feature.text()));
        identity.traits().forEach(trait -> names.add(trait.text()));
        names.add(VENDOR + identity.vendor());
        names.add(WIDTH + identity.physicalBits());
        if (CpuLevel.includes(identity)) {
            names.add(ANY_VENDOR);
        } else if (smp && identity.kicks()) {
            names.add(SAME_VENDOR);
        }
        return new CpuNeeds(names);
    }

    /**
     * Returns an error message, without a full stop, if the guest would fault under an accelerator;
     * otherwise null.
     *
     * @param hardware as {@link Accelerator#hardware}
     */
    public @Nullable String lack(
            String accelerator, Set<Feature> supported, @Nullable CpuIdentity hardware) {
        return lack(accelerator, supported, hardware, 0);
    }

    /**
     * As {@link #lack(String, Set, CpuIdentity)}. The message names all obstacles and risks, and a
     * model without any of them.
     *
     * @param refusedHertz the frequency of the guest's TSC if the accelerator cannot provide it,
     *     else 0
     */
    public @Nullable String lack(
            String accelerator,
            Set<Feature> supported,
            @Nullable CpuIdentity hardware,
            long refusedHertz) {
        List<String> obstacles = new ArrayList<>();
        List<String> missing = missing(supported, hardware);
        if (!missing.isEmpty()) {
            obstacles.add(
                    "the guest uses CPU features that the accelerator '%s' lacks on this host: %s"
                            .formatted(accelerator, String.join(", ", missing)));
        }
        if (hardware != null && names.contains(SAME_VENDOR) && isAmd() != hardware.isAmd()) {
            obstacles.add("the guest's vCPUs use a hypercall that faults on this host");
        }
        if (hardware != null && !names.contains(ANY_VENDOR) && isAmd() && !hardware.isAmd()) {
            obstacles.add(
                    "the guest has seen an AMD CPU, so a 32-bit program would crash its kernel on this host");
        }
        if (refusedHertz != 0) {
            obstacles.add(
                    "the guest's TSC runs at %d MHz, which the accelerator '%s' cannot provide on this host"
                            .formatted(refusedHertz / 1_000_000, accelerator));
        }
        if (obstacles.isEmpty()) {
            return null;
        }
        if (hardware != null) {
            obstacles.addAll(risks(hardware));
        }
        List<String> advice = new ArrayList<>();
        if (hardware != null && Feature.ofKvmOnly().stream().noneMatch(this::has)) {
            advice.add("use '--accel software'");
        }
        advice.add(
                refusedHertz == 0
                        ? advice(supported, hardware)
                        : "boot the guest under KVM on this host");
        return String.join("; ", obstacles) + "; " + String.join(", or ", advice);
    }

    private boolean has(Feature feature) {
        return names.contains(feature.text());
    }

    private boolean isAmd() {
        return names.stream()
                .anyMatch(name ->
                        name.startsWith(VENDOR)
                                && CpuIdentity.isAmd(name.substring(VENDOR.length())));
    }

    private List<String> missing(Set<Feature> supported, @Nullable CpuIdentity hardware) {
        List<String> missing = new ArrayList<>(names);
        missing.removeIf(name -> name.startsWith(VENDOR) || name.startsWith(WIDTH));
        supported.forEach(feature -> missing.remove(feature.text()));
        for (CpuTrait trait : CpuTrait.values()) {
            if (hardware == null
                    || trait.kind() != CpuTrait.Kind.CONTROL
                    || hardware.traits().contains(trait)) {
                missing.remove(trait.text());
            }
        }
        return missing;
    }

    /** Names the newest level that both CPUs have. */
    private String advice(Set<Feature> supported, @Nullable CpuIdentity hardware) {
        Set<Feature> common = EnumSet.copyOf(supported);
        // The guest may hide features of the first level, which its host has nevertheless.
        CpuModel first = CpuLevel.V1.model(CpuLevel.PHYSICAL_BITS);
        common.removeIf(feature -> !has(feature) && !first.has(feature));
        CpuLevel level = CpuLevel.best(common);
        if (level == null) {
            return "boot the guest on this host";
        }
        String width =
                hardware != null && hardware.physicalBits() < CpuLevel.PHYSICAL_BITS
                        ? "," + WIDTH + hardware.physicalBits()
                        : "";
        return "boot the guest with '--cpu %s%s'".formatted(level.text(), width);
    }

    /**
     * Returns why the guest would run on this hardware, but unprotected or unreliably; otherwise
     * null.
     */
    public @Nullable String risk(CpuIdentity hardware) {
        List<String> risks = risks(hardware);
        return risks.isEmpty() ? null : String.join("; ", risks);
    }

    private List<String> risks(CpuIdentity hardware) {
        List<String> risks = new ArrayList<>();
        for (int bits = hardware.physicalBits() + 1; bits <= CpuModel.PHYSICAL_BITS; bits++) {
            if (names.contains(WIDTH + bits)) {
                risks.add(
                        "the guest has seen %d address bits, more than this host's phys-bits=%d"
                                .formatted(bits, hardware.physicalBits()));
            }
        }
        if (names.contains(ANY_VENDOR)) {
            return risks; // it would see the same CPU if it booted here
        }
        if (!names.contains(VENDOR + hardware.vendor())) {
            risks.add("the guest has not seen a CPU of this host's vendor, " + hardware.vendor());
            return risks;
        }
        List<String> differences = new ArrayList<>();
        for (CpuTrait trait : CpuTrait.values()) {
            boolean seen = names.contains(trait.text());
            boolean here = hardware.traits().contains(trait);
            if (trait.kind() == CpuTrait.Kind.FLAW
                    ? here && !seen
                    : trait.kind() == CpuTrait.Kind.GUARANTEE && seen && !here) {
                differences.add(trait.text());
            }
        }
        if (!differences.isEmpty()) {
            risks.add(
                    "the guest has chosen its mitigations for a CPU that differs from this host's in "
                            + String.join(", ", differences));
        }
        return risks;
    }
}
