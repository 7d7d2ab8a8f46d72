package io.queztl.runner.control;

import io.queztl.api.control.ControlException;
import io.queztl.api.control.Operation;
import io.queztl.devices.net.Subnet;
import io.queztl.runner.console.GuestEndpoints;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.VmException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** Changes the networks of a running VM, and the host ports that its guest can reach. */
final class NetworkControl {
    /** How long a request waits for the guest; a slower one applies the change later. */
    private static final int GUEST_SECONDS = 20;

    private final RunningVm vm;

    NetworkControl(RunningVm vm) {
        this.vm = vm;
    }

    /**
     * Connects the VM to a named network.
     *
     * @throws ControlException if it cannot join
     */
    Operation.NetworkPlace connect(Operation.NetworkConnect request)
            throws ControlException, InterruptedException {
        int address;
        Future<Boolean> applied = null;
        // The VM joins under its name, which must not change meanwhile.
        synchronized (vm) {
            try {
                Membership membership = Descriptions.membership(request);
                address = vm.machine().networks().connect(membership).self().address();
                if (membership.settings() != null || endpoints().hasAddresses()) {
                    applied = endpoints().send(List.of(membership));
                }
                vm.persist(spec -> spec.withNetwork(membership));
            } catch (VmException e) {
                throw new ControlException(e);
            }
        }
        if (!await(applied)) {
            disconnect(request.network());
            throw new ControlException(
                    "cannot connect to network '%s': the guest's kernel refuses an address or a sysctl of the endpoint."
                            .formatted(request.network()));
        }
        return new Operation.NetworkPlace(Subnet.text(address));
    }

    private GuestEndpoints endpoints() {
        return vm.init().endpoints();
    }

    /** False if the guest has reported a failure. */
    private boolean await(@Nullable Future<Boolean> applied) throws InterruptedException {
        try {
            return applied == null
                    || vm.machine().paused()
                    || applied.get(GUEST_SECONDS, TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException e) {
            return true;
        }
    }

    /**
     * Disconnects the VM from a named network.
     *
     * @throws ControlException if it is not connected to it
     */
    void disconnect(String network) throws ControlException, InterruptedException {
        Future<Boolean> applied;
        synchronized (vm) {
            try {
                boolean hadAddresses = endpoints().hasAddresses();
                vm.machine().networks().disconnect(network);
                applied = hadAddresses ? endpoints().send(List.of()) : null;
                vm.persist(spec -> spec.withoutNetwork(network));
            } catch (VmException e) {
                throw new ControlException(e);
            }
        }
        boolean _ = await(applied);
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
