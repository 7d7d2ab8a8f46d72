/**
 * The files and locks of persistent VMs. All state is on disk, so that commands and the daemon see
 * the same VMs. {@code docs/formats/vms.md} describes the files.
 */
package io.queztl.store.vm;
