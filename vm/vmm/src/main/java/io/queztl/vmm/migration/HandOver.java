package io.queztl.vmm.migration;

import java.io.IOException;

/** Records durably which side owns the VM. It runs while the guest is paused. */
@FunctionalInterface
public interface HandOver {
    /** Records that the VM has left the source, or that it is at the target. */
    void commit() throws IOException;

    /** Undoes {@link #commit}, which may have failed halfway: the target has not run the guest. */
    default void revert() throws IOException {}
}
