package io.queztl.machine.cpu;

import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A way to run guest CPUs. */
public interface Accelerator {
    /** Its name on the command line, such as {@code software}. */
    String name();

    /** The CPU models it can present, oldest first; the last one has most. */
    List<CpuModel> cpuModels();

    /**
     * Returns the model of a {@link CpuModelName}, such as {@code max} or {@code x86-64-v2}.
     *
     * @throws IllegalArgumentException with an error message, if there is none
     */
    default CpuModel cpuModel(String name) {
        return CpuModelName.resolve(name, cpuModels(), false);
    }

    /** Returns the identity of the CPU that runs the guests; null if any can be emulated. */
    default @Nullable CpuIdentity hardware() {
        return null;
    }

    /** The features that a guest from another host may use here; new guests may get fewer. */
    default Set<Feature> supportedFeatures() {
        return cpuModels().getLast().features();
    }

    /**
     * Whether a guest from another host can keep the frequency of its TSC here.
     *
     * @throws AcceleratorException if the host cannot tell
     */
    default boolean supportsTscHertz(long hertz) {
        return true;
    }

    /**
     * Makes the CPUs of a VM with their local APICs, in their state after power-on: vCPU 0 at the
     * reset vector, the others waiting for SIPI.
     *
     * @throws IllegalArgumentException for a CPU model with features that the accelerator lacks
     * @throws AcceleratorException if the host cannot run them
     */
    VmCpus create(VmParameters parameters);

    /** Returns the most of a guest's RAM that this process holds. */
    default long residentLimit(long ramBytes) {
        return ramBytes;
    }
}
