package io.queztl.machine.cpu;

import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/**
 * Resolves the value of {@code --cpu}: a model's name, then options that each begin with a comma.
 *
 * <pre>
 *   -NAME          without a feature or trait
 *   phys-bits=N    with another width of physical addresses
 *   +svm           with nested virtualization; only the software CPU
 *   vendor=intel   with Intel's identity, or amd; only the software CPU
 * </pre>
 */
public final class CpuModelName {
    /** The model with all that KVM can offer on a host. No other accelerator can continue it. */
    public static final String HOST = "host";

    /**
     * Stands for the newest level that all nodes have; a cluster replaces it when it creates a VM.
     */
    public static final String CLUSTER = "cluster";

    private static final String SVM = "+svm",
            INTEL = "vendor=intel",
            AMD = "vendor=amd",
            WIDTH = "phys-bits=";

    private CpuModelName() {}

    /**
     * Returns the model that a name describes.
     *
     * @param models those of an accelerator
     * @param emulated whether that is the software CPU
     * @throws IllegalArgumentException with an error message, if the accelerator has no such model
     */
    public static CpuModel resolve(String name, List<CpuModel> models, boolean emulated) {
        List<String> words = List.of(name.split(",", -1));
        CpuModel model = base(words.getFirst(), models);
        if (words.size() == 1) {
            return model;
        }
        if (words.contains(INTEL) && emulated) {
            model = model.with(CpuIdentity.SOFTWARE_INTEL);
        } else if ((words.contains(AMD) || words.contains(SVM)) && emulated) {
            model = model.with(CpuIdentity.SOFTWARE);
        }
        for (String option : words.subList(1, words.size())) {
            if (option.equals(SVM) || option.equals(INTEL) || option.equals(AMD)) {
                if (!emulated) {
                    throw new IllegalArgumentException(
                            "'%s' in --cpu needs the software CPU".formatted(option));
                }
                model = option.equals(SVM) ? model.with(Feature.SVM) : model;
            } else if (option.startsWith(WIDTH)) {
                model =
                        withWidth(
                                model,
                                option.substring(WIDTH.length()),
                                models.getLast().identity().physicalBits());
            } else if (option.startsWith("-")) {
                model = without(model, option.substring(1));
            } else {
                throw new IllegalArgumentException(
                        "unknown option '%s' in --cpu; expected -FEATURE, phys-bits=N, +svm, vendor=intel or vendor=amd"
                                .formatted(option));
            }
        }
        return new CpuModel(name, model.features(), model.identity());
    }

    /** Whether a name is that of {@link #HOST}, with any options. */
    public static boolean isHost(String name) {
        return name.equals(HOST) || name.startsWith(HOST + ",");
    }

    /** Whether a name is {@link #CLUSTER}, with any options. */
    public static boolean isCluster(String name) {
        return name.equals(CLUSTER) || name.startsWith(CLUSTER + ",");
    }

    /** Whether only the software CPU can provide the model of a name. */
    public static boolean isEmulated(String name) {
        return name.contains("," + SVM) || name.contains(",vendor=");
    }

    private static CpuModel base(String name, List<CpuModel> models) {
        for (CpuModel model : models) {
            if (model.name().equals(name)) {
                return model;
            }
        }
        if (name.equals(CLUSTER)) {
            throw new IllegalArgumentException(
                    "'--cpu cluster' is for VMs that a cluster places; use 'run -d' without --rm on a member, or name a model such as x86-64-v2");
        }
        if (CpuLevel.named(name) instanceof CpuLevel level) {
            List<String> missing =
                    level.model(CpuModel.PHYSICAL_BITS).features().stream()
                            .filter(feature -> !models.getLast().has(feature))
                            .map(Feature::text)
                            .toList();
            throw new IllegalArgumentException(
                    "'--cpu %s' needs features that this host lacks: %s; choose an older model, or use '--accel software'"
                            .formatted(name, String.join(", ", missing)));
        }
        if (name.equals(HOST)) {
            throw new IllegalArgumentException(
                    "'--cpu host' needs KVM, but this VM is to run on the software CPU; use '--cpu max'");
        }
        throw new IllegalArgumentException(
                "unknown CPU model '%s'; choose one of %s with --cpu"
                        .formatted(
                                name,
                                String.join(", ", models.stream().map(CpuModel::name).toList())));
    }

    private static CpuModel withWidth(CpuModel model, String text, int most) {
        int bits = text.matches("[0-9]{2}") ? Integer.parseInt(text) : 0;
        if (bits < CpuIdentity.MIN_PHYSICAL_BITS || bits > most) {
            throw new IllegalArgumentException(
                    "phys-bits in --cpu takes %d to %d, not '%s'"
                            .formatted(CpuIdentity.MIN_PHYSICAL_BITS, most, text));
        }
        return model.with(model.identity().withPhysicalBits(bits));
    }

    private static CpuModel without(CpuModel model, String name) {
        for (Feature feature : Feature.values()) {
            if (feature.text().equals(name)) {
                if (CpuLevel.baseline().contains(feature)) {
                    throw new IllegalArgumentException(
                            "--cpu cannot remove '%s', which every x86-64 CPU has".formatted(name));
                }
                Set<Feature> rest = EnumSet.copyOf(model.features());
                rest.remove(feature);
                return new CpuModel(model.name(), rest, model.identity());
            }
        }
        for (CpuTrait trait : CpuTrait.values()) {
            // To hide a flaw would leave the guest unprotected.
            if (trait.text().equals(name) && trait.kind() != CpuTrait.Kind.FLAW) {
                Set<CpuTrait> rest = EnumSet.complementOf(EnumSet.of(trait));
                rest.retainAll(model.identity().traits());
                return model.with(model.identity().withTraits(rest));
            }
        }
        throw new IllegalArgumentException(
                "unknown CPU feature '%s' in --cpu; use its name in /proc/cpuinfo".formatted(name));
    }
}
