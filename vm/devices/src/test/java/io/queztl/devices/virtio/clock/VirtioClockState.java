package io.queztl.devices.virtio.clock;

import io.queztl.devices.virtio.VirtioDeviceState;

/**
 * A {@link VirtioClock} at rest.
 *
 * @param common what all VirtIO devices have
 */
public record VirtioClockState(VirtioDeviceState common) {}
