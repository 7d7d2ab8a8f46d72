/** The VirtIO keyboard and tablet. */
package io.queztl.devices.virtio.input;
