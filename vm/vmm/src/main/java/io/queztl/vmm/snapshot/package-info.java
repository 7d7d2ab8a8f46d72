/** Machines that are put down and picked up: their states and memory in files. */
package io.queztl.vmm.snapshot;
