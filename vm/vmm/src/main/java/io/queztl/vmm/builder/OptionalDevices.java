package io.queztl.vmm.builder;

import io.queztl.devices.legacy.PvPanic;
import io.queztl.devices.legacy.Watchdog;
import io.queztl.devices.virtio.balloon.VirtioBalloon;
import io.queztl.devices.virtio.vsock.VirtioVsock;
import io.queztl.linux.Reasons;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.BalloonConfig;
import io.queztl.vmm.config.ConsoleConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.DisplayConfig;
import io.queztl.vmm.config.GpuConfig;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.PanicConfig;
import io.queztl.vmm.config.PciSlot;
import io.queztl.vmm.config.PortConfig;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.VfioConfig;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.config.VsockConfig;
import io.queztl.vmm.config.WatchdogConfig;
import io.queztl.vmm.layout.Layout;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Adds the devices that a configuration asks for: a line for each kind, in {@link #add}. */
final class OptionalDevices {
    private final Board board;
    private final PciSlots slots;
    private final OutputStream console;
    private final Disks disks;
    private final NetworkDevices networks;
    private final ConsoleDevices consoles;
    private final AssignedDevices assigned;

    /**
     * @param console where a VirtIO terminal prints
     */
    OptionalDevices(Board board, PciSlots slots, OutputStream console) {
        this.board = board;
        this.slots = slots;
        this.console = console;
        disks = new Disks(board, slots);
        networks = new NetworkDevices(board, slots);
        consoles = new ConsoleDevices(board, slots);
        assigned = new AssignedDevices(board, slots);
    }

    /**
     * Checks that there is one at most of what a guest expects once.
     *
     * @throws VmException if there are more
     */
    static void check(VmConfig config) {
        once(config, VsockConfig.class, "socket device (--vsock)");
        once(config, GpuConfig.class, "GPU");
        once(config, DisplayConfig.class, "screen");
        once(config, BalloonConfig.class, "balloon");
        once(config, WatchdogConfig.class, "watchdog");
        once(config, PanicConfig.class, "panic port");
    }

    private static void once(VmConfig config, Class<? extends DeviceConfig> kind, String what) {
        if (config.devices(kind).size() > 1) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "a VM can have only one %s; remove the others.".formatted(what));
        }
    }

    /**
     * Adds all of them, in order; the devices with named ports come last.
     *
     * @param saved what the machine is restored from, or null
     * @throws VmException if the host cannot give what one of them needs
     */
    void add(@Nullable SavedMachine saved) {
        slots.expect(countPciDevices(board.config));
        Map<Class<?>, Integer> seen = new HashMap<>();
        for (DeviceConfig device : board.config.devices()) {
            int index = seen.getOrDefault(device.getClass(), 0);
            seen.put(device.getClass(), index + 1);
            slots.fixNext(board.identity.slot(device.getClass(), index));
            switch (device) {
                case DiskConfig disk -> disks.add(disk);
                case NetConfig net -> networks.add(net);
                case ConsoleConfig terminal -> consoles.addTerminal(console);
                case PortConfig port -> consoles.note(port);
                case AgentConfig agent -> consoles.addAgent(saved);
                case ShareConfig share -> SharedFolders.add(share, saved, board, slots);
                case VsockConfig vsock -> addSockets(vsock.cid(), vsock.socket());
                case VfioConfig host -> assigned.add(host);
                case GpuConfig gpu -> addGpuSockets();
                case DisplayConfig display ->
                        board.peripherals.display(new Display(display, board, slots));
                case BalloonConfig balloon -> add(balloon);
                case WatchdogConfig watchdog -> add(watchdog);
                case PanicConfig panic -> addPanicPort();
            }
        }
        consoles.addPorts();
        consoles.addQemuAgent(saved);
    }

    private static int countPciDevices(VmConfig config) {
        int count = config.devices(PortConfig.class).isEmpty() ? 0 : 1;
        for (DeviceConfig device : config.devices()) {
            count += PciSlot.count(device, config.devices());
        }
        return count;
    }

    Disks disks() {
        return disks;
    }

    /** The GPU's sessions use the user's socket device, or else one without host sockets. */
    private void addGpuSockets() {
        if (board.config.devices(VsockConfig.class).isEmpty()) {
            addSockets(VsockConfig.FIRST_CID, null);
        }
    }

    private void addSockets(long cid, @Nullable Path socket) {
        try {
            VirtioVsock device = new VirtioVsock("vsock", board.memory, cid, socket, board.compute);
            board.atStart.add(slots.add(device, VirtioVsock.PCI_CLASS)::serveHost);
        } catch (IOException e) {
            throw new VmException(
                    VmException.Code.HOST,
                    "--vsock cannot listen on the socket %s: %s.".formatted(socket, Reasons.of(e)),
                    e);
        }
    }

    private void add(BalloonConfig config) {
        if (config.target() >= board.memory.ram().byteSize()) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "the balloon would take all of the guest's memory; use a smaller --balloon.");
        }
        VirtioBalloon device =
                new VirtioBalloon("balloon", board.memory, board.config.hasHotplug());
        slots.add(device, VirtioBalloon.PCI_CLASS).target(config.target());
    }

    private void add(WatchdogConfig config) {
        Runnable action =
                switch (config.action()) {
                    case RESET -> () -> board.reset(new Outcome.WatchdogExpired());
                    case POWEROFF -> () -> board.end(new Outcome.PoweredOff());
                    case PAUSE -> board.peripherals::pause;
                };
        Watchdog device = board.parts.add("watchdog", new Watchdog(board.timers, action));
        board.ports.add(Layout.WATCHDOG_PORT, Watchdog.PORTS, device);
    }

    private void addPanicPort() {
        PvPanic port = new PvPanic(() -> board.end(new Outcome.Panicked()));
        board.ports.add(Layout.PANIC_PORT, PvPanic.PORTS, port);
    }
}
