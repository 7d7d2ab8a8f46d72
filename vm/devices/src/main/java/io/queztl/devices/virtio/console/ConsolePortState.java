package io.queztl.devices.virtio.console;

import java.util.List;

/**
 * A {@link ConsolePort} at rest.
 *
 * @param ready the driver has reported that it uses the port
 * @param guestOpen a guest process has opened the port
 * @param openTold the guest was notified that the host has opened the port
 * @param closing the guest has yet to be notified that the host has closed it
 * @param messages control messages that are still to be sent, one bit each
 * @param consumed bytes of the guest's next chain that the host has already consumed
 * @param input bytes for the guest
 */
public record ConsolePortState(
        boolean ready,
        boolean guestOpen,
        boolean openTold,
        boolean closing,
        int messages,
        long consumed,
        List<Byte> input) {}
