package io.queztl.devices.vfio;

import io.queztl.devices.pci.PciDevice;
import io.queztl.machine.irq.MsiSink;
import org.jspecify.annotations.Nullable;

/**
 * The emulated MSI capability of an assigned device, without per-vector masking (PCI Local Bus
 * specification 3.0, 6.8.1). The real one holds the host's messages.
 */
final class Msi {
    private static final int CONTROL = 2, ADDRESS = 4;
    private static final int ENABLE = 1, ENABLED_COUNT = 0x70, WIDE = 0x80, MASKABLE = 0x100;
    private static final int MAX_LOG_VECTORS = 5;

    private final PciDevice pci;
    private final MsiSink sink;
    private final int offset;
    private final boolean wide;
    private final int logVectors;

    Msi(HostDevice host, int offset, AssignedConfig config, PciDevice pci, MsiSink sink) {
        this.pci = pci;
        this.sink = sink;
        this.offset = offset;
        int control = (int) host.read(HostDevice.CONFIG, offset + CONTROL, 2);
        wide = (control & WIDE) != 0;
        logVectors = Math.min(control >> 1 & 7, MAX_LOG_VECTORS);
        config.emulateCapability(offset, data() - offset + ((control & MASKABLE) == 0 ? 4 : 12));
        config.emulated.set(offset + CONTROL, 2, control & WIDE | logVectors << 1);
        config.emulated.writable(offset + CONTROL, 2, ENABLE | ENABLED_COUNT);
        config.emulated.writable(offset + ADDRESS, 4, ~3);
        if (wide) {
            config.emulated.writable(offset + ADDRESS + 4, 4, -1);
        }
        config.emulated.writable(data(), 2, 0xffff);
    }

    private int data() {
        return offset + ADDRESS + (wide ? 8 : 4);
    }

    /** The number of vectors that the guest has enabled; 0 while MSI is off. */
    int enabledVectors() {
        int control = (int) pci.readConfig(offset + CONTROL, 2);
        return (control & ENABLE) == 0
                ? 0
                : 1 << Math.min((control & ENABLED_COUNT) >> 4, logVectors);
    }

    /** Sends a vector's message, if it is enabled. */
    void raise(int vector) {
        if (message(vector) instanceof MsiSink.Message message) {
            sink.send(message.address(), message.data());
        }
    }

    /** Returns a vector's message; null unless it is enabled. */
    MsiSink.@Nullable Message message(int vector) {
        int vectors = enabledVectors();
        return vector >= vectors
                ? null
                : new MsiSink.Message(
                        pci.readConfig(offset + ADDRESS, wide ? 8 : 4),
                        (int) pci.readConfig(data(), 2) & -vectors | vector);
    }
}
