package io.queztl.cluster.state;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.base.tls.Identity;

/**
 * A node of the cluster.
 *
 * @param fingerprint that of its {@link Identity}
 * @param drained whether new VMs avoid it
 */
public record Member(String name, NodeAddress address, String fingerprint, boolean drained) {}
