/** The VirtIO GPU. */
package io.queztl.devices.virtio.gpu;
