package io.queztl.node;

import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.linux.Log;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;

/** Tells when it is unknown what a node's VMs use, so that nothing may count as unused. */
public final class UnreadableVms {
    private UnreadableVms() {}

    /**
     * Returns whether a VM's description cannot be read, and warns if so.
     *
     * @param kind what is therefore not pruned, such as "volume"
     */
    public static boolean exist(VmStore vms, Home home, String kind) {
        vms.requireListable();
        for (StoredVm vm : vms.unsorted()) {
            try {
                VmSpec _ = VmSpecJson.read(vm.description(), home);
            } catch (CommandException e) {
                if (vm.exists()) {
                    Log.warn(
                            UnreadableVms.class,
                            "cannot tell what the damaged VM '%s' uses".formatted(vm.title()),
                            e,
                            "no %s counts as unused; repair or remove that VM".formatted(kind));
                    return true;
                }
            }
        }
        return false;
    }
}
