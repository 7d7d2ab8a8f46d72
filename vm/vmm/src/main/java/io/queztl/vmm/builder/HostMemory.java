package io.queztl.vmm.builder;

import io.queztl.linux.UsableMemory;
import io.queztl.vmm.config.MemorySize;
import io.queztl.vmm.config.VmException;
import java.nio.file.Path;

/**
 * How much memory this process may use in all; see {@link UsableMemory}.
 *
 * @param bytes {@link Long#MAX_VALUE} where that cannot be known
 * @param limited whether it is less than the host has
 */
public record HostMemory(long bytes, boolean limited) {
    /** What a VM needs beside its guest's memory: the JVM with translated code, measured. */
    private static final long OWN = 256L << 20;

    /** That of this process. */
    static HostMemory available() {
        return available(Path.of("/"));
    }

    /**
     * Reads the available memory from another file tree.
     *
     * @param root the folder that contains {@code proc} and {@code sys}
     */
    static HostMemory available(Path root) {
        UsableMemory memory = UsableMemory.measure(root);
        return new HostMemory(memory.totalBytes(), memory.limited());
    }

    /**
     * Checks that a guest fits into this host.
     *
     * @param resident how much of the guest's memory this host may have to hold
     * @throws VmException if it does not
     */
    public static void require(long guest, long resident) {
        HostMemory host = available();
        if (resident > host.bytes) {
            throw new VmException(
                    VmException.Code.HOST,
                    "%s %dM of memory, so a guest of %s does not fit; give it less."
                            .formatted(
                                    host.limited
                                            ? "this process's control group or container is limited to"
                                            : "the host has",
                                    host.bytes >> 20,
                                    MemorySize.format(guest)));
        }
    }

    /**
     * Returns a warning for a guest that fits into the limit alone, but not together with this
     * process's own memory: the kernel silently kills the process when the guest uses all its RAM.
     * Empty if both fit.
     */
    String trouble(long guest) {
        if (!limited || guest <= bytes - OWN) {
            return "";
        }
        return ("a guest of %s plus up to %dM for Queztl itself exceeds the %dM limit of this"
                        + " control group or container; the VM is killed if the guest uses all its"
                        + " memory, so give it less with -m.")
                .formatted(MemorySize.format(guest), OWN >> 20, bytes >> 20);
    }
}
