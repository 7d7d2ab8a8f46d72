/**
 * VMs that are there also when no process runs them: what is kept of them, and who has them. The
 * truth is on the disk, so that whoever looks sees the same, be it a command or the daemon. {@code
 * docs/formats/vms.md} describes the files.
 */
package io.queztl.store.vm;
