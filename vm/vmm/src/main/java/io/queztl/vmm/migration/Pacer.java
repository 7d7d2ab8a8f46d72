package io.queztl.vmm.migration;

import java.io.IOException;

/** Called between the frames of a bulk transfer: limits the bandwidth, and ends a failed one. */
@FunctionalInterface
interface Pacer {
    void pace() throws IOException;
}
