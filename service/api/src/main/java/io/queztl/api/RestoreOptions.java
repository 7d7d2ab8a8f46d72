package io.queztl.api;

import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.devices.net.user.PortForward;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * How a restored VM differs from the saved one.
 *
 * @param name null for any free name
 * @param ports to publish; each replaces what the snapshot has for the same guest port. The
 *     snapshot's other ports keep their host port if it is free, and get any free one otherwise.
 * @param accelerator null for the one of the saved VM
 * @param autoRemove the VM is transient: its disks are deleted when it ends
 * @param nodes on how many members of the cluster it runs; null for as many as the saved VM
 */
public record RestoreOptions(
        @Nullable String name,
        List<PortForward> ports,
        @Nullable AcceleratorChoice accelerator,
        boolean autoRemove,
        @Nullable Integer nodes) {
    /** Creates the options for a VM on as many members as the saved one. */
    public RestoreOptions(
            @Nullable String name,
            List<PortForward> ports,
            @Nullable AcceleratorChoice accelerator,
            boolean autoRemove) {
        this(name, ports, accelerator, autoRemove, null);
    }

    /** Copies the ports. */
    public RestoreOptions {
        ports = List.copyOf(ports);
    }

    /** Returns the options for a persistent VM that is like the saved one. */
    public static RestoreOptions named(@Nullable String name) {
        return new RestoreOptions(name, List.of(), null, false);
    }

    /** Returns a copy with other ports. */
    public RestoreOptions withPorts(List<PortForward> other) {
        return new RestoreOptions(name, other, accelerator, autoRemove, nodes);
    }

    /** Returns a copy for a transient or a persistent VM. */
    public RestoreOptions withAutoRemove(boolean other) {
        return new RestoreOptions(name, ports, accelerator, other, nodes);
    }
}
