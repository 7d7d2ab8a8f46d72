package io.queztl.runner.anchor;

import io.queztl.devices.net.MacAddress;
import io.queztl.devices.net.migration.NetworkTarget;
import io.queztl.devices.virtio.net.VirtioNet;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.migration.ExtensionOutput;
import io.queztl.vmm.migration.ExtensionPhase;
import io.queztl.vmm.migration.TargetExtension;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.Consumer;

/**
 * Takes over a VM's network interfaces at the target of a migration. It must be the last extension:
 * its take-over cannot be undone if a later one fails.
 */
public final class NetworkReceiver implements TargetExtension {
    /** Room for a million connections. */
    private static final int MAX_BYTES = 64 << 20;

    private final VirtualMachine vm;
    private final NetworkTarget target;
    private final ByteArrayOutputStream pieces = new ByteArrayOutputStream();
    private boolean paused;

    /**
     * Creates the extension for a machine that was built as a target.
     *
     * @param warnings receives messages without a final full stop
     */
    public NetworkReceiver(VirtualMachine vm, Consumer<String> warnings) {
        this.vm = vm;
        target = new NetworkTarget(vm.networks().userInterfaces(), new TlsRelay(), warnings);
    }

    @Override
    public String name() {
        return NetworkMessage.EXTENSION;
    }

    @Override
    public void receive(byte[] piece) throws IOException {
        NetworkMessage[] kinds = NetworkMessage.values();
        int bytes = piece.length - NetworkMessage.HEADER_BYTES;
        if (bytes < 0 || piece[0] < 0 || piece[0] >= kinds.length) {
            throw new IOException("the source sent an unknown network message");
        }
        if (pieces.size() + bytes > MAX_BYTES) {
            throw new IOException("the source sent a network message of more than 64 MiB");
        }
        pieces.write(piece, NetworkMessage.HEADER_BYTES, bytes);
        if (piece[1] == 0) {
            return;
        }
        byte[] message = pieces.toByteArray();
        pieces.reset();
        switch (kinds[piece[0]]) {
            case ADDRESSES -> adoptAddresses(ByteBuffer.wrap(message));
            case OFFER -> target.prepare(message, vm.networks());
            case REHEARSAL -> target.rehearse(message);
            case PAUSED -> {
                target.paused(message);
                paused = true;
            }
        }
    }

    private void adoptAddresses(ByteBuffer addresses) throws IOException {
        List<VirtioNet> cards = vm.devices(VirtioNet.class);
        if (addresses.remaining() != cards.size() * Long.BYTES) {
            throw new IOException("the VM has other network interfaces at the target");
        }
        for (VirtioNet card : cards) {
            card.adoptMac(new MacAddress(addresses.getLong() & MacAddress.BROADCAST.value()));
        }
    }

    @Override
    public void end(ExtensionPhase phase, ExtensionOutput reply) throws IOException {
        if (phase == ExtensionPhase.DOWNTIME && !paused) {
            throw new IOException("the source did not send the VM's connections");
        }
        if (phase == ExtensionPhase.GO) {
            target.takeOver();
        }
    }

    @Override
    public void started() {
        vm.networks().announce();
        target.publishPorts();
    }

    @Override
    public void aborted() {
        target.abort();
    }
}
