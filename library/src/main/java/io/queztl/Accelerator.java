package io.queztl;

/** What runs a VM's CPUs. */
public enum Accelerator {
    /** KVM if this host offers it, else the software CPU. */
    AUTO,
    /** Queztl's own x86-64 CPU, which needs no privileges. */
    SOFTWARE,
    /** The host's CPU under KVM, which needs access to {@code /dev/kvm}. */
    KVM
}
