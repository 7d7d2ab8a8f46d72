/** Leases for VMs that fail over, and their start on another node when their own has failed. */
package io.queztl.cluster.failover;
