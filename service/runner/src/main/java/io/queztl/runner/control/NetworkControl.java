package io.queztl.runner.control;

import io.queztl.api.control.ControlException;
import io.queztl.api.control.Operation;
import io.queztl.devices.net.Subnet;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.VmException;
import java.util.HashMap;
import java.util.Map;

/** Changes the networks of a running VM, and the host ports that its guest can reach. */
final class NetworkControl {
    private final RunningVm vm;

    NetworkControl(RunningVm vm) {
        this.vm = vm;
    }

    /**
     * Connects the VM to a named network.
     *
     * @throws ControlException if it cannot join
     */
    Operation.NetworkPlace connect(Operation.NetworkConnect request) throws ControlException {
        // The VM joins under its name, which must not change meanwhile.
        synchronized (vm) {
            try {
                Membership membership =
                        new Membership(
                                request.network(),
                                request.aliases(),
                                request.address(),
                                request.links());
                int address = vm.machine().networks().connect(membership).self().address();
                vm.persist(spec -> spec.withNetwork(membership));
                return new Operation.NetworkPlace(Subnet.text(address));
            } catch (VmException e) {
                throw new ControlException(e);
            }
        }
    }

    /**
     * Disconnects the VM from a named network.
     *
     * @throws ControlException if it is not connected to it
     */
    void disconnect(String network) throws ControlException {
        synchronized (vm) {
            try {
                vm.machine().networks().disconnect(network);
                vm.persist(spec -> spec.withoutNetwork(network));
            } catch (VmException e) {
                throw new ControlException(e);
            }
        }
    }

    /**
     * Forwards ports of the guest's gateway to ports of the host, replacing the earlier set.
     *
     * @throws ControlException if a port number is invalid
     */
    void hostPorts(Map<String, Integer> ports) throws ControlException {
        Map<Integer, Integer> numbers = new HashMap<>();
        for (Map.Entry<String, Integer> each : ports.entrySet()) {
            if (!(each.getKey() + " " + each.getValue())
                    .matches("[1-9][0-9]{0,4} [1-9][0-9]{0,4}")) {
                throw new ControlException(
                        "cannot forward '%s' to %d: both must be port numbers."
                                .formatted(each.getKey(), each.getValue()));
            }
            numbers.put(Integer.valueOf(each.getKey()), each.getValue());
        }
        vm.machine().networks().hostPorts(numbers);
    }
}
