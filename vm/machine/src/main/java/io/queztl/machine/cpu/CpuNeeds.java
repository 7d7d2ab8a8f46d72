package io.queztl.machine.cpu;

import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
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

    /** Copies the list. */
    public CpuNeeds {
        names = List.copyOf(names);
    }

    /** Returns the needs of the guest that a vCPU runs. */
    public static CpuNeeds of(CpuState state) {
        return of(Feature.of(state.cpuid()), CpuIdentity.of(state));
    }

    /** Returns the needs of a guest that has seen such a CPU. */
    public static CpuNeeds of(Set<Feature> features, CpuIdentity identity) {
        List<String> names = new ArrayList<>();
        features.forEach(feature -> names.add(feature.text()));
        identity.traits().forEach(trait -> names.add(trait.text()));
        names.add(VENDOR + identity.vendor());
        names.add(WIDTH + identity.physicalBits());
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
        return missing.isEmpty()
                ? null
                : "the guest uses CPU features that the accelerator '%s' lacks on this host: %s; %sboot the guest with '--cpu %s' to avoid them"
                        .formatted(
                                accelerator,
                                String.join(", ", missing),
                                hardware == null ? "" : "use '--accel software', or ",
                                portableModel(missing, supported));
    }

    /** Returns the newest level that both CPUs have, less what else is missing. */
    private String portableModel(List<String> missing, Set<Feature> supported) {
        Set<Feature> common = EnumSet.copyOf(supported);
        common.removeIf(feature -> !names.contains(feature.text()));
        common.add(Feature.LM);
        List<CpuModel> models = CpuModel.of(common);
        String level = models.get(Math.max(0, models.size() - 2)).name();
        CpuModel full =
                CpuModelName.resolve(level, CpuModel.of(EnumSet.allOf(Feature.class)), true);
        List<String> removed = new ArrayList<>(missing);
        EnumSet.complementOf(EnumSet.copyOf(full.features()))
                .forEach(feature -> removed.remove(feature.text()));
        return level + removed.stream().map(name -> ",-" + name).collect(Collectors.joining());
    }

    /**
     * Returns why the guest would run on this hardware, but unprotected or unreliably; otherwise
     * null.
     */
    public @Nullable String risk(CpuIdentity hardware) {
        if (!names.contains(VENDOR + hardware.vendor())) {
            return "the guest has not seen a CPU of this host's vendor, " + hardware.vendor();
        }
        for (int bits = hardware.physicalBits() + 1; bits <= CpuModel.PHYSICAL_BITS; bits++) {
            if (names.contains(WIDTH + bits)) {
                return "the guest has seen %d address bits, and this host has %d; '--cpu max,phys-bits=%d' avoids that"
                        .formatted(bits, hardware.physicalBits(), hardware.physicalBits());
            }
        }
        List<String> differences = new ArrayList<>();
        for (CpuTrait trait : CpuTrait.values()) {
            boolean seen = names.contains(trait.text());
            boolean here = hardware.traits().contains(trait);
            if (trait.kind() == CpuTrait.Kind.FLAW ? here && !seen : seen && !here) {
                differences.add(trait.text());
            }
        }
        return differences.isEmpty()
                ? null
                : "the guest has chosen its mitigations for a CPU that differs from this host's in "
                        + String.join(", ", differences);
    }
}
