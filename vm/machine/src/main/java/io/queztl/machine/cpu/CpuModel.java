package io.queztl.machine.cpu;

import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/**
 * A CPU that guests can be given: what it has, from which all of CPUID follows. See also {@link
 * CpuLevel}.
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

    /** As {@link #of(Set, CpuIdentity)}, for the software CPU. */
    public static List<CpuModel> of(Set<Feature> available) {
        return of(available, CpuIdentity.SOFTWARE);
    }

    /**
     * The models of an accelerator, oldest first: each level of which it has all features, and
     * {@code max}, which is all that it has, with its own identity.
     */
    public static List<CpuModel> of(Set<Feature> available, CpuIdentity own) {
        List<CpuModel> models = new ArrayList<>();
        for (CpuLevel level : CpuLevel.values()) {
            CpuModel model = level.model(own.physicalBits());
            if (available.containsAll(model.features)) {
                models.add(model);
            }
        }
        models.add(new CpuModel("max", available, own));
        return List.copyOf(models);
    }

    /** Returns this model with one more feature, named {@code NAME,+feature}. */
    public CpuModel with(Feature feature) {
        return new CpuModel(name + ",+" + feature.text(), with(features, feature), identity);
    }

    /** Returns this model with another identity. */
    public CpuModel with(CpuIdentity other) {
        return new CpuModel(name, features, other);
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
