package io.queztl.vmm.builder;

import io.queztl.devices.vfio.AssignedDevice;
import io.queztl.devices.vfio.HostPci;
import io.queztl.devices.vfio.VfioContainer;
import io.queztl.vmm.config.VfioConfig;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.config.VmException;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Adds the host's PCI devices that a configuration assigns to the guest. */
final class AssignedDevices {
    private final Board board;
    private final PciSlots slots;
    private @Nullable VfioContainer container;

    AssignedDevices(Board board, PciSlots slots) {
        this.board = board;
        this.slots = slots;
    }

    /**
     * Checks the host without opening a device, so that a run fails before it downloads anything.
     *
     * @throws VmException if a device cannot be assigned
     */
    static void check(VmConfig config) {
        for (VfioConfig device : config.devices(VfioConfig.class)) {
            try {
                HostPci.Function _ = HostPci.ofHost().assignable(device.address());
            } catch (IOException e) {
                throw failure(device, e);
            }
        }
    }

    /** Refuses an action, such as "save the VM", that needs the state of all devices. */
    static void checkNone(VmConfig config, String action) {
        List<VfioConfig> devices = config.devices(VfioConfig.class);
        if (!devices.isEmpty()) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "cannot %s: the state of %s cannot be read; run the VM without --vfio."
                            .formatted(action, devices.getFirst().describe()));
        }
    }

    void add(VfioConfig config) {
        if (container == null) {
            container = board.closer.add(new VfioContainer(HostPci.ofHost(), board.memory));
        }
        try {
            AssignedDevice device = slots.add(container.open(config.address()));
            board.assigned.add(device);
        } catch (IOException | IllegalArgumentException e) {
            throw failure(config, e);
        }
    }

    private static VmException failure(VfioConfig device, Exception cause) {
        return new VmException(
                VmException.Code.HOST,
                "cannot assign %s: %s.".formatted(device.describe(), cause.getMessage()),
                cause);
    }
}
