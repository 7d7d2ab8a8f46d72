package io.queztl.kvm;

import io.queztl.linux.LinuxException;
import io.queztl.machine.cpu.AcceleratorException;

/** Error messages for the user that explain why KVM cannot do what a VM needs. */
final class Refusal {
    static final int ENOENT = 2, ENXIO = 6, ENOMEM = 12, EACCES = 13, EPERM = 1, EBUSY = 16;
    static final int ENODEV = 19, EINVAL = 22, EMFILE = 24, ENOTTY = 25;

    private static final String MISSING =
            "this host has no /dev/kvm; load the kernel module kvm_intel or kvm_amd, or enable"
                    + " virtualization in the firmware.";
    private static final String FORBIDDEN =
            "permission denied for /dev/kvm; join its group with 'sudo usermod -aG kvm $USER', and"
                    + " log in again.";
    private static final String BUSY =
            "another hypervisor, such as VirtualBox, is using the CPU's virtualization; stop it"
                    + " first.";

    private Refusal() {}

    /** For what the kernel has answered when a VM was to be made. */
    static AcceleratorException of(LinuxException e) {
        String words =
                switch (e.errno()) {
                    case ENOENT, ENXIO, ENODEV -> MISSING;
                    case EACCES, EPERM -> FORBIDDEN;
                    case EBUSY -> BUSY;
                    case ENOMEM ->
                            "the host's kernel has no memory left for a KVM VM; stop other VMs, or"
                                    + " give this one less memory.";
                    case EMFILE ->
                            "the open file limit is too low for a KVM VM; raise 'ulimit -n'.";
                    default ->
                            "KVM cannot create the VM: %s; use the software CPU."
                                    .formatted(e.getMessage());
                };
        return new AcceleratorException(words, e);
    }

    /** Whether an error will recur, because the host's KVM lacks something that Queztl needs. */
    static boolean isLasting(AcceleratorException e) {
        return e.getCause() instanceof LinuxException cause
                && (cause.errno() == EINVAL || cause.errno() == ENOTTY);
    }

    /** For more vCPUs than KVM has in a VM. */
    static AcceleratorException tooMany(int wanted, int most) {
        return new AcceleratorException(
                "KVM on this host supports at most %d vCPUs per VM, not %d; request fewer with -c."
                        .formatted(most, wanted));
    }
}
