package io.queztl.vmm.builder;

/**
 * Decides whether a VM may still write to its disks and send packets. The devices ask each time: a
 * process that was frozen continues all its threads at once, so pausing the vCPUs comes too late.
 * Any thread may call it.
 */
public interface Permit {
    /** Returns at once whether the VM has the permit. */
    boolean holds();

    /** Waits until the VM has the permit; false if it has ended without. */
    boolean await();
}
