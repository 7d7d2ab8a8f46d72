package io.queztl.vmm.builder;

import io.queztl.devices.net.CapturingNetwork;
import io.queztl.devices.net.LimitedNetwork;
import io.queztl.devices.net.MacAddress;
import io.queztl.devices.net.NetworkBackend;
import io.queztl.devices.net.OffloadingNetwork;
import io.queztl.devices.net.PasstNetwork;
import io.queztl.devices.net.SwitchNetwork;
import io.queztl.devices.net.TapNetwork;
import io.queztl.devices.net.migration.MigratableNetwork;
import io.queztl.devices.virtio.net.VirtioNet;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.VmException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Iterator;

/** Makes network interfaces and what they are connected to. */
final class NetworkDevices {
    private final Board board;
    private final PciSlots slots;
    private final StationAddresses addresses;
    private final Iterator<MacAddress> lasting;

    NetworkDevices(Board board, PciSlots slots) {
        this.board = board;
        this.slots = slots;
        addresses = new StationAddresses(board.config.devices(DiskConfig.class));
        lasting = board.identity.macs().iterator();
    }

    /**
     * Adds one.
     *
     * @throws VmException if the host cannot give what it is to be connected to
     */
    void add(NetConfig config) {
        String name = slots.name("net");
        Closer closer = board.closer.add(new Closer());
        NetworkBackend backend;
        try {
            NetworkBackend network = open(config);
            if (network instanceof MigratableNetwork user) {
                board.parts.addOfDevice(name + ".user", user);
                user.network().onRefused(board.peripherals::refused);
            }
            Path capture = config.capture();
            backend =
                    closer.add(
                            new LimitedNetwork(
                                    capture == null ? network : capturing(network, capture),
                                    board.limiter.netOut,
                                    board.limiter.netIn,
                                    board.limiter,
                                    board.meters.of(name, "send"),
                                    board.meters.of(name, "receive")));
        } catch (IOException e) {
            throw failed(e);
        }
        MacAddress next = lasting.hasNext() ? lasting.next() : addresses.next();
        MacAddress given = config.mac();
        MacAddress mac = given == null ? next : given;
        int queues = backend.queues();
        VirtioNet card = new VirtioNet(name, board.memory, backend, mac, config.mtu(), queues);
        slots.add(card, VirtioNet.PCI_CLASS, closer);
        if (config.link() instanceof NetConfig.TapLink) {
            board.networks.addTapCard(card);
        }
    }

    static VmException failed(IOException e) {
        return new VmException(
                VmException.Code.HOST, "cannot set up the network: " + e.getMessage() + ".", e);
    }

    private NetworkBackend open(NetConfig config) throws IOException {
        return switch (config.link()) {
            case NetConfig.UserLink user ->
                    board.networks.open(user, board.incoming != null && !slots.isComplete());
            case NetConfig.TapLink tap ->
                    TapNetwork.open(
                            tap.name(),
                            tap.bridge(),
                            tap.queues(),
                            config.mtu(),
                            tap.hostAddress());
            case NetConfig.PasstLink passt ->
                    new OffloadingNetwork(PasstNetwork.connect(passt.socket()));
            case NetConfig.SwitchLink port -> SwitchNetwork.join(port.folder());
        };
    }

    private static NetworkBackend capturing(NetworkBackend backend, Path file) throws IOException {
        try {
            return new CapturingNetwork(backend, file);
        } catch (IOException e) {
            backend.close();
            throw new IOException("cannot write the packet capture file %s".formatted(file), e);
        }
    }
}
