/** Lets the daemon read the disks of a VM as of one instant, for checkpoints and backups. */
package io.queztl.runner.checkpoint;
