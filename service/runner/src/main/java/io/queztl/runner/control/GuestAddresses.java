package io.queztl.runner.control;

import io.queztl.api.control.Operation;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.devices.virtio.console.QemuAgent;
import io.queztl.vmm.builder.VirtualMachine;
import java.time.Duration;
import java.util.List;

/** The IP addresses that a guest's qemu-guest-agent reports. */
final class GuestAddresses {
    private static final Duration LIMIT = Duration.ofSeconds(2);
    private static final int MAX_ADDRESSES = 256;

    private GuestAddresses() {}

    /** Returns none without an answer, and leaves out those of the loopback interface. */
    static Operation.AddressList of(VirtualMachine machine) throws InterruptedException {
        if (machine.paused()
                || !(machine.peripherals().qemuAgent() instanceof QemuAgent agent
                        && agent.call("guest-network-get-interfaces", LIMIT)
                                instanceof String reply)) {
            return new Operation.AddressList(List.of());
        }
        try {
            return new Operation.AddressList(
                    JsonObject.lenient(Json.parse(reply)).objects("return").stream()
                            .flatMap(card -> card.objects("ip-addresses").stream())
                            .map(address -> address.text("ip-address"))
                            .filter(text -> text.matches("(?!127\\.|::1$)[0-9a-fA-F.:]{2,45}"))
                            .limit(MAX_ADDRESSES)
                            .toList());
        } catch (Json.SyntaxException e) {
            return new Operation.AddressList(List.of());
        }
    }
}
