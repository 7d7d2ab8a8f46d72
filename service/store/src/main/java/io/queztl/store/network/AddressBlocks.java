package io.queztl.store.network;

import io.queztl.devices.net.Subnet;
import org.jspecify.annotations.Nullable;

/**
 * Divides the subnet of a cluster's network. The cluster assigns the lower half to the VMs that it
 * knows. The upper half has a block for each node, whose other VMs choose from it without a quorum.
 */
public final class AddressBlocks {
    private static final int MAX_BLOCKS = 32;
    private static final int MIN_BLOCK_BITS = 29;

    /** A smaller subnet has no blocks. */
    private static final int MAX_DIVIDED_BITS = 25;

    private AddressBlocks() {}

    /** The part that the cluster assigns. */
    public static Subnet ofCluster(Subnet subnet) {
        return subnet.bits() > MAX_DIVIDED_BITS
                ? subnet
                : new Subnet(subnet.base(), subnet.bits() + 1);
    }

    /** The block of a node, or null if the subnet is too small for it to have one. */
    public static @Nullable Subnet ofNode(Subnet subnet, int slot) {
        int half = subnet.bits() + 1;
        int bits = Math.min(MIN_BLOCK_BITS, half + Integer.numberOfTrailingZeros(MAX_BLOCKS));
        if (subnet.bits() > MAX_DIVIDED_BITS || slot >= 1 << bits - half) {
            return null;
        }
        return new Subnet(subnet.base() + (1 << 32 - half) + (slot << 32 - bits), bits);
    }
}
