package io.queztl.runner.anchor;

import io.queztl.api.migration.ListenRange;
import io.queztl.api.migration.SendRequest;
import io.queztl.devices.net.migration.AnchorSettings;
import io.queztl.devices.net.migration.NetworkSource;
import io.queztl.devices.virtio.net.VirtioNet;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.migration.ExtensionOutput;
import io.queztl.vmm.migration.ExtensionPhase;
import io.queztl.vmm.migration.SourceExtension;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;

/** Hands a VM's network interfaces to the target of a migration. */
public final class NetworkSender implements SourceExtension {
    private final AnchorProcess process;
    private final NetworkSource source;
    private final Duration linger;
    private final byte[] addresses;
    private boolean offered;

    /**
     * Creates the extension for one migration.
     *
     * @param process relays the connections once the VM has left
     */
    public NetworkSender(VirtualMachine vm, SendRequest request, AnchorProcess process) {
        this.process = process;
        linger = Duration.ofSeconds(request.options().lingerSeconds());
        ListenRange range = request.anchor();
        AnchorSettings settings =
                new AnchorSettings(
                        range.host(),
                        range.firstPort(),
                        range.lastPort(),
                        request.ticket().key().reveal(),
                        linger);
        source = new NetworkSource(vm.networks().userInterfaces(), settings, new TlsRelay());
        List<VirtioNet> cards = vm.devices(VirtioNet.class);
        ByteBuffer macs = ByteBuffer.allocate(cards.size() * Long.BYTES);
        cards.forEach(card -> macs.putLong(card.mac().value()));
        addresses = macs.array();
    }

    @Override
    public String name() {
        return NetworkMessage.EXTENSION;
    }

    @Override
    public void send(ExtensionPhase phase, ExtensionOutput out) throws IOException {
        switch (phase) {
            case ROUND -> {
                if (!offered) {
                    offered = true;
                    NetworkMessage.ADDRESSES.send(addresses, out);
                    NetworkMessage.OFFER.send(source.offer(), out);
                    NetworkMessage.REHEARSAL.send(source.rehearse(), out);
                }
            }
            case DOWNTIME -> NetworkMessage.PAUSED.send(source.freeze(), out);
            case SETUP, GO -> {}
        }
    }

    @Override
    public void resumed() {
        source.resume();
    }

    @Override
    public void migrated() {
        source.handOver();
        process.start(source, linger);
    }
}
