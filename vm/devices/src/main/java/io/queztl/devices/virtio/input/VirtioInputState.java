package io.queztl.devices.virtio.input;

import io.queztl.devices.virtio.VirtioDeviceState;
import java.util.List;

/**
 * A {@link VirtioInput} at rest.
 *
 * @param common what all VirtIO devices have
 * @param selection the first two bytes of the configuration space
 * @param pending events that wait for buffers, each as its 8 bytes in little-endian order
 * @param held the keys that are down
 */
public record VirtioInputState(
        VirtioDeviceState common, int selection, List<Long> pending, List<Integer> held) {}
