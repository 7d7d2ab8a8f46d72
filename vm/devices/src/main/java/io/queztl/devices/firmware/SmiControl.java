package io.queztl.devices.firmware;

import io.queztl.machine.bus.BusDevice;

/**
 * The register SMI_EN of the ICH9's power management block (ICH9 data sheet, 13.8.3.10), four
 * ports. This machine has no system management mode: the register reports it as already in use,
 * which makes firmware leave it alone. Stateless.
 */
public final class SmiControl implements BusDevice {
    /** Number of ports. */
    public static final int PORTS = 4;

    /** Offset in the power management block. */
    public static final int OFFSET = 0x30;

    private static final int ENABLED_BY_COMMAND_PORT = 0x20;

    @Override
    public long read(long offset, int size) {
        return ENABLED_BY_COMMAND_PORT >>> offset * 8;
    }

    @Override
    public void write(long offset, int size, long value) {}
}
