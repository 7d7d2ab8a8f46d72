package io.queztl.runner;

import io.queztl.devices.net.user.ClosingSockets;
import io.queztl.devices.net.user.UserNetwork;
import io.queztl.devices.virtio.net.VirtioNet;
import io.queztl.runner.console.StatusPort;
import io.queztl.runner.relay.Relays;
import io.queztl.vmm.builder.VirtualMachine;
import java.io.PrintStream;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** Keeps this process alive while it holds TCP data that its guest takes for delivered. */
final class LastData {
    private static final Duration SILENT = Duration.ofSeconds(1);
    private static final Duration AT_SIGNAL = Duration.ofSeconds(10);

    private LastData() {}

    /** Takes what the guest's sockets still hold when its command has ended. */
    static void collect(VirtualMachine vm, StatusPort status) {
        status.whenSending(() -> vm.networks().interfaces().forEach(UserNetwork::takeRest));
    }

    /** The guest has powered off, perhaps just after the reset of a connection. */
    static void sendRest(VirtualMachine vm) {
        vm.devices(VirtioNet.class).forEach(VirtioNet::sendRest);
    }

    /** The user waits for this process, so the host's kernel does all that it can. */
    static void awaitInForeground(PrintStream err) throws InterruptedException {
        if (!ClosingSockets.awaitHandedOver(SILENT)) {
            err.println("queztl: waiting for TCP peers to read the guest's last data.");
            boolean _ = ClosingSockets.awaitHandedOver(ClosingSockets.LIMIT);
        }
    }

    /** A signal ends this process, which need not get to close its stopped VM. */
    static void awaitAtSignal(VirtualMachine vm, @Nullable Relays relays) {
        if (relays != null) {
            relays.close();
        }
        vm.networks().interfaces().forEach(UserNetwork::close);
        try {
            boolean _ = ClosingSockets.awaitHandedOver(AT_SIGNAL);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
