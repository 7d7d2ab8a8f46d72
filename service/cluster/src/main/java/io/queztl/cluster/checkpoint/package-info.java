/** Copies the disks of {@code --ha} VMs to other nodes, and restores VMs from those copies. */
package io.queztl.cluster.checkpoint;
