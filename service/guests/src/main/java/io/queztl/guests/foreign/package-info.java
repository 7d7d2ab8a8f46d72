/** Brings VMs in from other hypervisors, and writes VMs out for QEMU. */
package io.queztl.guests.foreign;
