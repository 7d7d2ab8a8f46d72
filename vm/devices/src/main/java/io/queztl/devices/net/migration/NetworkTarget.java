package io.queztl.devices.net.migration;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * The user-mode interfaces of a VM at the target of a migration. The source's messages may be
 * hostile. Before {@link #takeOver} nothing is visible to the VM's peers.
 *
 * <pre>
 *   prepare ──▶ paused ──▶ takeOver ──▶ publishPorts
 *      └──────────┴──▶ abort
 * </pre>
 */
public final class NetworkTarget {
    private final List<IncomingInterface> interfaces = new ArrayList<>();
    private boolean prepared;

    /**
     * Prepares to receive a VM.
     *
     * @param networks from {@link MigratableNetwork#incoming}
     * @param warnings receives messages without a final full stop
     */
    public NetworkTarget(
            List<MigratableNetwork> networks, RelayTransport transport, Consumer<String> warnings) {
        for (MigratableNetwork network : networks) {
            interfaces.add(new IncomingInterface(network, interfaces.size(), transport, warnings));
        }
    }

    /**
     * Takes the guest's addresses, checks the ports, and connects to anchors and named networks.
     *
     * @param offer from {@link NetworkSource#offer}
     * @throws IOException with an error message
     */
    public void prepare(byte[] offer, TargetNetworks node) throws IOException {
        if (prepared) {
            throw new IOException("the source offered its network twice");
        }
        prepared = true;
        List<NetworkOffer> offers = decode(offer, NetworkOffer::read);
        for (int i = 0; i < offers.size(); i++) {
            interfaces.get(i).prepare(offers.get(i), node);
        }
    }

    /**
     * Runs the code of the downtime without its effects, since the JVM takes milliseconds to link
     * it.
     *
     * @param message from {@link NetworkSource#rehearse}
     */
    public void rehearse(byte[] message) throws IOException {
        List<PausedInterface> all = decodePaused(message);
        for (int i = 0; i < all.size(); i++) {
            interfaces.get(i).rehearse(all.get(i));
        }
    }

    /**
     * Takes the flows of the paused guest.
     *
     * @param message from {@link NetworkSource#freeze}
     * @throws IOException with an error message
     */
    public void paused(byte[] message) throws IOException {
        List<PausedInterface> all = decodePaused(message);
        for (int i = 0; i < all.size(); i++) {
            interfaces.get(i).paused(all.get(i));
        }
    }

    private List<PausedInterface> decodePaused(byte[] message) throws IOException {
        return decode(message, PausedInterface::read);
    }

    private <T> List<T> decode(byte[] message, Messages.Reader<T> reader) throws IOException {
        List<T> all = Messages.decode(message, in -> Messages.readList(in, reader));
        if (all.size() != interfaces.size()) {
            throw new IOException(
                    "the VM has %d user-mode interfaces at the source, but %d at the target"
                            .formatted(all.size(), interfaces.size()));
        }
        return all;
    }

    /** The VM is about to run here, and will never run at the source again. */
    public void takeOver() {
        for (IncomingInterface each : interfaces) {
            each.takeOver();
        }
    }

    /** Listens on the published ports, which the source serves until then. */
    public void publishPorts() {
        for (IncomingInterface each : interfaces) {
            each.publishPorts();
        }
    }

    /** The migration has failed. */
    public void abort() {
        interfaces.forEach(IncomingInterface::closeUnused);
    }
}
