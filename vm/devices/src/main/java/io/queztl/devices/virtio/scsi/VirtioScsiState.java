package io.queztl.devices.virtio.scsi;

import io.queztl.devices.virtio.VirtioDeviceState;

/**
 * The saved state of a {@link VirtioScsi}; its drive has none.
 *
 * @param common what all VirtIO devices have
 */
public record VirtioScsiState(VirtioDeviceState common) {}
