/**
 * Named networks between VMs. What they are is on the disk ({@code docs/formats/networks.md}); who
 * is in them, only the VMs that run know. {@code docs/inside/network.md} has the whole.
 */
package io.queztl.store.network;
