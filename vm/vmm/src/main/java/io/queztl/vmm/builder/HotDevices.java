package io.queztl.vmm.builder;

import io.queztl.devices.virtio.VirtioDevice;
import io.queztl.devices.virtio.block.VirtioBlock;
import io.queztl.devices.virtio.net.VirtioNet;
import io.queztl.devices.virtio.scsi.VirtioScsi;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.PciSlot;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.config.VmException;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Attaches disks and network interfaces to a running machine, and detaches them. The guest receives
 * no event: it finds a device when it scans the PCI bus, and must release one before it is detached
 * ({@code docs/inside/hot-plug.md}). An index counts the devices of one kind.
 *
 * <p>Lock order: those of the {@link Saver}, then this.
 */
public final class HotDevices {
    private final VirtualMachine machine;
    private final Board board;
    private final PciSlots slots;
    private final Saver saver;
    private boolean changed;

    HotDevices(VirtualMachine machine, Board board, PciSlots slots, Saver saver) {
        this.machine = machine;
        this.board = board;
        this.slots = slots;
        this.saver = saver;
        changed = slots.areGiven();
    }

    /** Returns where the devices are; null if a builder puts them there anyway. */
    public synchronized @Nullable List<PciSlot> slots() {
        return changed
                ? board.devices.stream()
                        .map(each -> new PciSlot(each.name(), slots.slot(each)))
                        .toList()
                : null;
    }

    /** Returns the slot of a disk or an interface. */
    public synchronized int slot(Class<? extends DeviceConfig> kind, int index) {
        return slots.slot(all(kind).get(index));
    }

    /** Runs a query while the devices do not change. */
    public synchronized <T> T whileUnchanged(Supplier<T> query) {
        return query.get();
    }

    private List<VirtioDevice> all(Class<? extends DeviceConfig> kind) {
        return board.devices.stream()
                .filter(each ->
                        kind == NetConfig.class
                                ? each instanceof VirtioNet
                                : each instanceof VirtioBlock || each instanceof VirtioScsi)
                .toList();
    }

    /**
     * Attaches a disk, or an interface as the last one. The guest keeps running.
     *
     * @throws VmException if it cannot be opened, or no slot is free
     */
    public void attach(DeviceConfig config, int index) throws InterruptedException {
        saver.alter(() -> add(config, index));
    }

    private synchronized void add(DeviceConfig config, int index) {
        int _ = slots.free();
        List<VirtioDevice> others = all(config.getClass());
        switch (config) {
            case DiskConfig disk when !disk.snapshot() -> new Disks(board, slots).add(disk, index);
            case NetConfig net when net.capture() == null && index == others.size() ->
                    new NetworkDevices(board, slots).add(net);
            default ->
                    throw new VmException(
                            VmException.Code.CONFIGURATION,
                            "cannot attach such a device to a running VM; stop it first.");
        }
        VirtioDevice device = board.devices.getLast();
        if (index < others.size()) {
            board.devices.add(board.devices.indexOf(others.get(index)), board.devices.removeLast());
        }
        board.input.connect(device);
        describe(board.config.withDevice(config, index));
        device.resume();
        slots.reveal(device);
    }

    /**
     * Detaches a disk or an interface, with a short pause.
     *
     * @param detached runs once the machine is without it, before it is closed
     * @throws VmException if the guest's driver uses it, or a disk's last writes fail
     */
    public void detach(Class<? extends DeviceConfig> kind, int index, Runnable detached)
            throws InterruptedException {
        saver.alter(() -> {
            try (Closer afterPause = new Closer()) {
                saver.standing(() -> afterPause.add(remove(kind, index)));
                detached.run();
            }
        });
    }

    private synchronized Closer remove(Class<? extends DeviceConfig> kind, int index) {
        VirtioDevice device = all(kind).get(index);
        if (device.live()) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "the guest still uses the device; in Linux, unmount it and run 'echo 1 >/sys/bus/pci/devices/0000:00:%02x.0/remove'."
                            .formatted(slots.slot(device)));
        }
        if (device instanceof VirtioNet card) {
            board.networks.removeCard(card);
            List<NetConfig> cards = board.config.devices(NetConfig.class);
            if (cards.get(index).link() instanceof NetConfig.UserLink) {
                board.networks.removeUserInterface(
                        (int)
                                cards.stream()
                                        .limit(index)
                                        .filter(each -> each.link() instanceof NetConfig.UserLink)
                                        .count());
            }
        } else {
            board.disks.remove(index);
            board.images.remove(index);
            board.mirrored.remove(index);
        }
        Closer closer = slots.remove(device);
        describe(board.config.withoutDevice(kind, index));
        return closer;
    }

    private void describe(VmConfig config) {
        board.config = config;
        changed = true;
        if (machine.powerOn() instanceof PowerOn first) {
            first.follow(board);
        }
    }
}
