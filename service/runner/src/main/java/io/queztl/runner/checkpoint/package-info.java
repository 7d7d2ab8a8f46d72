/** Lets the daemon read the disks of an {@code --ha} VM as of one instant. */
package io.queztl.runner.checkpoint;
