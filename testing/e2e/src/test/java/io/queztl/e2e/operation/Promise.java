package io.queztl.e2e.operation;

import java.time.Duration;

/**
 * A schedule that was set.
 *
 * @param schedule its name
 * @param id of its VM, or {@link #ALL}
 */
record Promise(String schedule, String id, Place place, Duration every, Shelf.Retention retention) {
    static final String ALL = "*";

    boolean covers(Vm vm) {
        return id.equals(ALL) || id.equals(vm.id);
    }
}
