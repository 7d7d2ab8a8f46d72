package io.queztl.vmm.builder;

import io.queztl.devices.StandardDevices;
import io.queztl.devices.pci.PciHostBridge;
import io.queztl.devices.vfio.AssignedDevice;
import io.queztl.devices.vfio.HostDevice;
import io.queztl.devices.virtio.VirtioDevice;
import io.queztl.devices.virtio.VirtioPci;
import io.queztl.machine.irq.MsiSink;
import io.queztl.machine.state.Snapshottable;
import io.queztl.vmm.config.PciSlot;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.layout.Layout;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Plugs devices into bus 0, slot after slot, and gives them addresses as firmware does. Where the
 * slots would not suffice, shared folders take all eight functions of theirs.
 */
final class PciSlots implements StandardDevices.Slots {
    private static final int FUNCTIONS = 8;

    /**
     * Further shared folders have no MSI-X. Linux has some 200 vectors for each CPU, and gives up a
     * device for which none is left.
     */
    private static final int SHARES_WITH_MESSAGES = 32;

    private final Board board;
    private final PciHostBridge bridge;
    private int next = Layout.PCI_FIRST_SLOT;

    private final Map<String, Occupant> occupants = new HashMap<>();

    /** The slots of the machine that this one continues; null if they are taken in order. */
    private final @Nullable List<PciSlot> given;

    /** Whether the machine has been built. A new device is then hidden until {@link #reveal}. */
    private boolean complete;

    /** Whether shared folders are packed into slots. */
    private boolean packed;

    private int shares;
    private @Nullable Occupant lastShare;

    /** The slots that the machine's identity gives to certain devices. */
    private final Set<Integer> reserved = new HashSet<>();

    /** That of the device that is being added; 0 for any. */
    private int fixed;

    private record Occupant(int slot, int number, VirtioPci function, Closer closer) {}

    PciSlots(Board board, PciHostBridge bridge, @Nullable List<PciSlot> given) {
        this.given = given;
        this.board = board;
        this.bridge = bridge;
        for (List<Integer> ofKind : board.identity.slots().values()) {
            reserved.addAll(ofKind);
        }
    }

    /** Sets the slot of the next device; 0 for the first free one after that of the last. */
    void fixNext(int slot) {
        fixed = slot;
    }

    /**
     * Puts a device into the next free slot; it is closed with the machine.
     *
     * @throws VmException if all slots are taken
     */
    @Override
    public <D extends VirtioDevice & Snapshottable<?>> D add(D device, int classCode) {
        return add(device, classCode, board.closer);
    }

    /** Adds a device, which {@code closer} closes. */
    <D extends VirtioDevice & Snapshottable<?>> D add(D device, int classCode, Closer closer) {
        closer.add(device);
        return plug(device, classCode, closer, slotFor(device), 0, board.apics);
    }

    /** So many devices are about to be added. Machines whose devices fit keep their layout. */
    void expect(int devices) {
        packed = next + devices - 1 > Layout.PCI_LAST_SLOT;
    }

    /** Adds the device of a shared folder. */
    <D extends VirtioDevice & Snapshottable<?>> void addShare(D device, int classCode) {
        board.closer.add(device);
        MsiSink messages = ++shares <= SHARES_WITH_MESSAGES ? board.apics : null;
        if (lastShare instanceof Occupant last && joins(device, last)) {
            plug(device, classCode, board.closer, last.slot, last.number + 1, messages);
        } else {
            plug(device, classCode, board.closer, slotFor(device), 0, messages);
        }
        lastShare = occupant(device);
    }

    private boolean joins(VirtioDevice device, Occupant last) {
        return last.number < FUNCTIONS - 1
                && (given == null ? packed : given.contains(new PciSlot(device.name(), last.slot)));
    }

    private int slotFor(VirtioDevice device) {
        return complete ? free() : given == null ? take() : take(given, device.name());
    }

    private <D extends VirtioDevice & Snapshottable<?>> D plug(
            D device,
            int classCode,
            Closer closer,
            int slot,
            int number,
            @Nullable MsiSink messages) {
        VirtioPci function =
                new VirtioPci(
                        device,
                        classCode,
                        board.mmio,
                        board.ports,
                        messages,
                        board.irqs.line(Layout.pciGsi(slot, 0)));
        occupants.put(device.name(), new Occupant(slot, number, function, closer));
        if (!complete) {
            reveal(device);
        }
        board.parts.addOfDevice(device.name() + ".pci", function);
        board.parts.addOfDevice(device.name(), device);
        board.devices.add(device);
        return device;
    }

    /** Puts a device of the host into the next free slot. */
    AssignedDevice add(HostDevice host) {
        int slot = take();
        int gsi = Layout.pciGsi(slot, 0);
        AssignedDevice.Wiring wiring =
                new AssignedDevice.Wiring(
                        board.memory,
                        board.accelerated.barMapper(),
                        board.mmio,
                        board.ports,
                        board.apics,
                        board.irqs.line(gsi),
                        board.peripherals::refused);
        AssignedDevice device = board.closer.add(new AssignedDevice(host, wiring));
        board.ioApic.beforeEndOfInterrupt(gsi, device::endOfInterrupt);
        bridge.add(slot, 0, device.pci());
        return board.parts.add("vfio" + slot, device);
    }

    private int take() {
        int slot = fixed != 0 ? fixed : unreserved();
        fixed = 0;
        next = slot + 1;
        return slot;
    }

    private int unreserved() {
        int count = Layout.PCI_LAST_SLOT - Layout.PCI_FIRST_SLOT + 1;
        for (int i = 0; i < count; i++) {
            int slot = Layout.PCI_FIRST_SLOT + (next - Layout.PCI_FIRST_SLOT + i) % count;
            if (!reserved.contains(slot) && bridge.device(slot, 0) == null) {
                return slot;
            }
        }
        throw full();
    }

    private int take(List<PciSlot> slots, String device) {
        for (PciSlot each : slots) {
            if (each.device().equals(device) && bridge.device(each.slot(), 0) == null) {
                fixed = each.slot();
                return take();
            }
        }
        throw new VmException(
                VmException.Code.CONFIGURATION,
                "the saved VM is damaged: 'slots' has no free slot for %s.".formatted(device));
    }

    private static VmException full() {
        return new VmException(
                VmException.Code.CONFIGURATION,
                "a VM has %d PCI slots, each for one device or eight shared folders; remove some."
                        .formatted(Layout.PCI_LAST_SLOT - Layout.PCI_FIRST_SLOT + 1));
    }

    /**
     * Returns the first of the last run of free slots: a guest that reboots names its devices in
     * the order of their slots.
     */
    int free() {
        int slot = Layout.PCI_LAST_SLOT;
        while (bridge.device(slot, 0) != null) {
            if (--slot < Layout.PCI_FIRST_SLOT) {
                throw full();
            }
        }
        while (bridge.device(slot - 1, 0) == null) {
            slot--;
        }
        return slot;
    }

    /** Returns the name for the next device of a kind, such as {@code disk}. */
    String name(String kind) {
        if (given != null && !complete) {
            for (PciSlot each : given) {
                if (each.device().matches(kind + "[0-9]+")
                        && !occupants.containsKey(each.device())) {
                    return each.device();
                }
            }
        }
        int number = 0;
        while (occupants.containsKey(kind + number)) {
            number++;
        }
        return kind + number;
    }

    void complete() {
        complete = true;
    }

    boolean isComplete() {
        return complete;
    }

    /** Whether the devices may be elsewhere than slot after slot. */
    boolean areGiven() {
        return given != null || !reserved.isEmpty();
    }

    int slot(VirtioDevice device) {
        return occupant(device).slot;
    }

    private Occupant occupant(VirtioDevice device) {
        return Objects.requireNonNull(occupants.get(device.name()));
    }

    /** Lets the guest see a device. */
    void reveal(VirtioDevice device) {
        Occupant occupant = occupant(device);
        bridge.add(occupant.slot, occupant.number, occupant.function.pci());
    }

    /** Hides all devices from the guest, or shows them again. */
    void hideAll(boolean hide) {
        bridge.hideDevices(hide);
    }

    /** Takes a device out of the paused machine, and returns what closes it. */
    Closer remove(VirtioDevice device) {
        Occupant gone = occupant(device);
        occupants.remove(device.name());
        bridge.remove(gone.slot, 0);
        board.parts.removeDevice(device.name());
        board.meters.remove(device.name());
        board.devices.remove(device);
        return gone.closer;
    }

    /** The slot that was taken last. */
    int last() {
        return next - 1;
    }

    /** Gives all devices addresses. */
    void assignAddresses() {
        long high = Layout.pciMmio64(board.physicalBits);
        try {
            bridge.assignAddresses(
                    Layout.PCI_MMIO32,
                    Layout.PCI_MMIO32 + Layout.PCI_MMIO32_BYTES,
                    high,
                    high + Layout.pciMmio64Bytes(board.physicalBits),
                    Layout.PCI_PORTS,
                    Layout.PCI_PORTS_END);
        } catch (IllegalStateException e) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "the BARs of the assigned devices do not fit into the guest's addresses; add '--cpu host' for the host's address width, or assign fewer devices.",
                    e);
        }
    }
}
