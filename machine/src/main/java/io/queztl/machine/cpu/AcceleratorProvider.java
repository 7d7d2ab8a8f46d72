package io.queztl.machine.cpu;

import java.util.Set;

/** Brings an accelerator that not every host has; modules provide it to {@code ServiceLoader}. */
public interface AcceleratorProvider {
    /**
     * Whether guests can run under the accelerator on this host.
     *
     * @param usable whether they can
     * @param lasting whether the result holds until the host reboots
     * @param explanation an error message for the user: why they cannot, and what to do
     */
    record Finding(boolean usable, boolean lasting, String explanation) {}

    /** The accelerator's name. */
    String name();

    /** Looks; that may run a guest of a few instructions. */
    Finding look();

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
