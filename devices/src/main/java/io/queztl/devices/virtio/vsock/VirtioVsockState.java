package io.queztl.devices.virtio.vsock;

import io.queztl.devices.virtio.VirtioDeviceState;

/**
 * The saved state of a {@link VirtioVsock}. Connections do not survive it: a restored guest is
 * notified that they are gone.
 *
 * @param common the state common to all VirtIO devices
 * @param guestCid the guest's address
 * @param connectionsLost the guest has yet to be notified that its connections are gone
 */
public record VirtioVsockState(VirtioDeviceState common, long guestCid, boolean connectionsLost) {}
