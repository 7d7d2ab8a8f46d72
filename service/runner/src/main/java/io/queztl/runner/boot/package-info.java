/** Prepares what a guest boots: kernel, initramfs, disks and the command of an image. */
package io.queztl.runner.boot;
