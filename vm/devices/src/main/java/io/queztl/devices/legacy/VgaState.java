package io.queztl.devices.legacy;

import io.queztl.machine.state.Bytes;

/**
 * A {@link Vga} at rest.
 *
 * @param registers in the order of {@link VgaRegisters}
 * @param memory for each address a byte of each plane, with plane 0 first
 * @param latch what was read last of all planes
 */
public record VgaState(Bytes registers, Bytes memory, int latch) {}
