package io.queztl.e2e.operation;

import java.time.Duration;

/**
 * A schedule that was set.
 *
 * @param name the VMs' name, or {@link #ALL}
 * @param id the VM that had the name then
 */
record Promise(String name, String id, Place place, Duration every, Shelf.Retention retention) {
    static final String ALL = "*";

    boolean covers(Vm vm) {
        return name.equals(ALL) || name.equals(vm.name) || id.equals(vm.id);
    }
}
