package io.queztl;

import io.queztl.api.spec.AcceleratorChoice;

/** What runs a VM's CPUs. */
public enum Accelerator {
    /** KVM if this host offers it, else the software CPU. */
    AUTO,
    /** Queztl's own x86-64 CPU, which needs no privileges. */
    SOFTWARE,
    /** The host's CPU under KVM, which needs access to {@code /dev/kvm}. */
    KVM;

    AcceleratorChoice choice() {
        return switch (this) {
            case AUTO -> AcceleratorChoice.AUTO;
            case SOFTWARE -> AcceleratorChoice.SOFTWARE;
            case KVM -> AcceleratorChoice.KVM;
        };
    }
}
