package io.queztl.runner.start;

import io.queztl.devices.virtio.console.ConsolePort;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.console.StatusPort;
import io.queztl.runner.console.TrackedOutput;
import io.queztl.vmm.builder.MachineBuilder;
import io.queztl.vmm.builder.VirtualMachine;
import org.jspecify.annotations.Nullable;

/**
 * A VM that is built, and what this process hears of its guest.
 *
 * @param status what our guests' inits say
 * @param agent null if it has no port for one
 * @param console what its console prints
 */
public record BuiltVm(
        VirtualMachine vm, StatusPort status, @Nullable GuestAgent agent, TrackedOutput console) {
    /**
     * Builds it.
     *
     * @param builder with all but the console and the second serial port
     */
    static BuiltVm of(MachineBuilder builder, TrackedOutput console) {
        StatusPort status = new StatusPort();
        VirtualMachine vm = builder.console(console).second(status).build();
        ConsolePort port = vm.peripherals().agent();
        GuestAgent agent = port == null ? null : vm.part("host.agent", new GuestAgent(port));
        vm.part("host.status", status);
        return new BuiltVm(vm, status, agent, console);
    }
}
