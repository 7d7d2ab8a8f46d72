package io.queztl.devices.vfio;

import static io.queztl.devices.vfio.HostDevice.CONFIG;

import io.queztl.devices.pci.Msix;
import io.queztl.devices.pci.PciDevice;
import io.queztl.machine.bus.BusDevice;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntConsumer;

/**
 * The emulated MSI-X table and pending bits of an assigned device. They cover the real ones in its
 * BARs, which hold the host's messages (PCI Local Bus specification 3.0, 6.8.2).
 */
final class MsixTable {
    private static final int CONTROL = 2, TABLE = 4, PENDING = 8, CAPABILITY_BYTES = 12;
    private static final int TABLE_SIZE = 0x7ff, BAR = 7;
    private static final int ENTRY = 16;

    final Msix msix;
    private final int table;
    private final int pending;

    /** An emulated range of a BAR. */
    record Overlay(long offset, long bytes, BusDevice model) {
        boolean overlaps(long start, long length) {
            return start < offset + bytes && offset < start + length;
        }
    }

    MsixTable(HostDevice host, int offset, AssignedConfig config, PciDevice pci) {
        table = (int) host.read(CONFIG, offset + TABLE, 4);
        pending = (int) host.read(CONFIG, offset + PENDING, 4);
        config.emulateCapability(offset, CAPABILITY_BYTES);
        config.emulated.set(offset + TABLE, 4, table);
        config.emulated.set(offset + PENDING, 4, pending);
        int vectors = ((int) host.read(CONFIG, offset + CONTROL, 2) & TABLE_SIZE) + 1;
        msix = pci.adoptMsix(vectors, offset);
    }

    /**
     * Returns the emulated ranges of a BAR.
     *
     * @param written receives each vector whose entry the guest has written
     */
    List<Overlay> overlays(int bar, IntConsumer written) {
        List<Overlay> overlays = new ArrayList<>();
        if ((table & BAR) == bar) {
            long bytes = (long) ENTRY * msix.vectors();
            overlays.add(new Overlay(offset(table), bytes, new Entries(written)));
        }
        if ((pending & BAR) == bar) {
            long bytes = (long) Long.BYTES * Math.ceilDiv(msix.vectors(), Long.SIZE);
            overlays.add(new Overlay(offset(pending), bytes, new PendingBits()));
        }
        return overlays;
    }

    private static long offset(int register) {
        return Integer.toUnsignedLong(register & ~BAR);
    }

    private final class Entries implements BusDevice {
        private final IntConsumer written;

        Entries(IntConsumer written) {
            this.written = written;
        }

        @Override
        public long read(long offset, int size) {
            return msix.read(offset, size);
        }

        @Override
        public void write(long offset, int size, long value) {
            msix.write(offset, size, value);
            written.accept((int) (offset / ENTRY));
        }
    }

    private final class PendingBits implements BusDevice {
        @Override
        public long read(long offset, int size) {
            return msix.read(msix.pendingOffset() + offset, size);
        }

        @Override
        public void write(long offset, int size, long value) {}
    }
}
