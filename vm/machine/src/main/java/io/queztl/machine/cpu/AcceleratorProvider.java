package io.queztl.machine.cpu;

import java.util.Set;

/** Brings an accelerator that not every host has; modules provide it to {@code ServiceLoader}. */
public interface AcceleratorProvider {
    /** How well guests run under the accelerator on this host. */
    enum Fitness {
        /** It has passed all tests. */
        RELIABLE,
        /** It runs kernels, but has failed a test; only a user's explicit choice takes it. */
        DOUBTFUL,
        UNUSABLE
    }

    /**
     * The result of testing the accelerator on this host.
     *
     * @param lasting whether the result holds until the host reboots
     * @param explanation a sentence for the user
     */
    record Finding(Fitness fitness, boolean lasting, String explanation) {}

    /** The accelerator's name. */
    String name();

    /**
     * Tests the accelerator with guests of a few instructions.
     *
     * @param portable as for {@link #open}
     */
    Finding look(Set<Feature> portable);

    /**
     * Creates the accelerator.
     *
     * @param portable the most features that guests are offered, so that they can be restored under
     *     another accelerator
     * @param spare runs instructions that this accelerator cannot
     * @param cpus the number of vCPUs in a VM
     * @throws AcceleratorException if the host refuses
     */
    Accelerator open(Set<Feature> portable, SpareCpu spare, int cpus);
}
