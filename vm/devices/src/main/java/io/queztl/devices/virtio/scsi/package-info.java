/** A SCSI host adapter with a CD-ROM drive. */
package io.queztl.devices.virtio.scsi;
