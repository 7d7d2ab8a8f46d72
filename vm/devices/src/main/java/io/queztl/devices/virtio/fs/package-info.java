/** A folder of the host for the guest by virtio-fs: Linux's FUSE protocol over VirtIO. */
package io.queztl.devices.virtio.fs;
