/**
 * Named networks between VMs. Their settings are on disk ({@code docs/formats/networks.md}); their
 * members are found by querying the running VMs ({@code docs/inside/network.md}).
 */
package io.queztl.store.network;
