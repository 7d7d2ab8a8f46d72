package io.queztl.devices.vfio;

import static io.queztl.devices.pci.PciConfigSpace.BAR0;
import static io.queztl.devices.pci.PciConfigSpace.COMMAND;
import static io.queztl.devices.pci.PciConfigSpace.COMMAND_INTX_OFF;
import static io.queztl.devices.pci.PciConfigSpace.COMMAND_MEMORY;
import static io.queztl.devices.pci.PciConfigSpace.COMMAND_PORTS;
import static io.queztl.devices.pci.PciConfigSpace.HEADER_TYPE;
import static io.queztl.devices.pci.PciConfigSpace.INTERRUPT_LINE;
import static io.queztl.devices.vfio.HostDevice.CONFIG;

import io.queztl.devices.pci.PciConfigSpace;
import java.util.Set;

/**
 * The configuration space of an assigned device. Each bit is either the host device's, or emulated:
 * then the guest reads and writes it in {@link #emulated}, and the device receives a fixed value.
 */
final class AssignedConfig {
    static final int BARS = 6, BAR_PORTS = 1;
    private static final int ROM = 0x30;

    /** Offsets in the PCI Express capability. */
    private static final int EXPRESS_FLAGS = 2, DEVICE_CONTROL = 8, LINK = 0x0c, LINK_2 = 0x2c;

    private static final int LINK_BYTES = 8;
    private static final int VERSION = 0xf, PORT_TYPE = 0xf0;
    private static final int LEGACY_ENDPOINT = 0x10, INTEGRATED_ENDPOINT = 0x90;
    private static final int NO_SNOOP = 1 << 11;

    /** ARI, SR-IOV and resizable BARs, which change what the emulated bus would have to decode. */
    private static final Set<Integer> HIDDEN = Set.of(0x0e, 0x10, 0x15);

    /** What the guest reads of emulated bits. Its {@code PciDevice} guards it after the setup. */
    final PciConfigSpace emulated = new PciConfigSpace(0, 0, 0, 0);

    private final HostDevice host;

    /** Has a 1 for each emulated bit. */
    private final PciConfigSpace mask = new PciConfigSpace(0, 0, 0, 0);

    /** What the host device receives for emulated bits. */
    private final PciConfigSpace fixed = new PciConfigSpace(0, 0, 0, 0);

    private final int express;

    AssignedConfig(HostDevice host, Capabilities capabilities) {
        this.host = host;
        // The real device always decodes, since an access to its mapped BARs is fatal otherwise.
        mask.set(COMMAND, 2, COMMAND_PORTS | COMMAND_MEMORY | COMMAND_INTX_OFF);
        fixed.set(COMMAND, 2, decodedSpaces());
        emulate(HEADER_TYPE, 1); // each function has a slot of its own
        emulate(BAR0, 4 * BARS);
        emulate(ROM, 4);
        emulate(INTERRUPT_LINE, 2); // and the pin
        int size = Math.clamp(host.size(CONFIG), 0, PciConfigSpace.SIZE);
        emulate(size, PciConfigSpace.SIZE - size);
        express = capabilities.offset(Capabilities.EXPRESS);
        if (express != 0) {
            adaptExpress();
        }
        for (int at : capabilities.extended()) {
            if (HIDDEN.contains((int) host.read(CONFIG, at, 2))) {
                emulate(at, 2); // the null capability, which keeps the list intact
            }
        }
    }

    /** The host takes a bit that the device does not keep for a sign of an unnoticed reset. */
    private int decodedSpaces() {
        int spaces = 0;
        for (int bar = 0; bar < BARS; bar++) {
            if (host.size(bar) != 0) {
                boolean ports = (host.read(CONFIG, BAR0 + 4 * bar, 4) & BAR_PORTS) != 0;
                spaces |= ports ? COMMAND_PORTS : COMMAND_MEMORY;
            }
        }
        return spaces;
    }

    /** An endpoint on the root bus has no link. */
    private void adaptExpress() {
        int flags = (int) host.read(CONFIG, express + EXPRESS_FLAGS, 2);
        if ((flags & PORT_TYPE) <= LEGACY_ENDPOINT) {
            mask.set(express + EXPRESS_FLAGS, 1, PORT_TYPE);
            emulated.set(express + EXPRESS_FLAGS, 1, INTEGRATED_ENDPOINT);
            emulate(express + LINK, LINK_BYTES);
            if ((flags & VERSION) > 1) {
                emulate(express + LINK_2, LINK_BYTES);
            }
        }
        // DMA must stay coherent with the CPU's caches, which a guest cannot flush.
        mask.set(express + DEVICE_CONTROL, 2, NO_SNOOP);
    }

    /** Emulates whole bytes, which read as 0 until they are set. */
    void emulate(int offset, int bytes) {
        for (int at = offset; at < offset + bytes; at++) {
            mask.set(at, 1, 0xff);
        }
    }

    /** Emulates a capability, and keeps its place in the list. */
    void emulateCapability(int offset, int bytes) {
        emulate(offset, bytes);
        emulated.set(offset, 2, (int) host.read(CONFIG, offset, 2));
    }

    /** Turns the host device's DMA off, and gives it the fixed values. */
    void initialize() {
        write(COMMAND, 2, 0);
        if (express != 0) {
            int control = express + DEVICE_CONTROL;
            write(control, 2, (int) host.read(CONFIG, control, 2));
        }
    }

    /** Merges the host device's bits into what the guest has read of the emulated ones. */
    int read(int offset, int size, int own) {
        if (!reachesHost(offset, size)) {
            return own;
        }
        int bits = mask.get(offset, size);
        return own & bits | (int) host.read(CONFIG, offset, size) & ~bits;
    }

    /** Passes the bits that are not emulated on to the host device. */
    void write(int offset, int size, int value) {
        if (reachesHost(offset, size)) {
            int passed = value & ~mask.get(offset, size);
            host.write(CONFIG, offset, size, passed | fixed.get(offset, size));
        }
    }

    private boolean reachesHost(int offset, int size) {
        return offset % size == 0
                && offset < PciConfigSpace.SIZE
                && Integer.bitCount(mask.get(offset, size)) < size * Byte.SIZE;
    }
}
