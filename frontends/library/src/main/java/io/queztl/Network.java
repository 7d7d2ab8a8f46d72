package io.queztl;

import io.queztl.vmm.config.Membership;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A VM's membership in a named network, where VMs find each other by name. {@link
 * VmHost#createNetwork} or {@code queztl network create} creates the network. This class is
 * immutable: the methods return copies.
 */
public final class Network {
    private final String name;
    private final List<String> aliases;
    private final @Nullable String address;

    private Network(String name, List<String> aliases, @Nullable String address) {
        this.name = name;
        this.aliases = aliases;
        this.address = address;
    }

    /** Returns a membership with any free address. */
    public static Network named(String name) {
        return new Network(name, List.of(), null);
    }

    /** Adds a host name under which the other members find the VM. */
    public Network alias(String alias) {
        List<String> all = new ArrayList<>(aliases);
        all.add(alias);
        return new Network(name, all, address);
    }

    /** Sets the VM's IPv4 address, which must be in the network's subnet. */
    public Network address(String ipv4) {
        return new Network(name, aliases, ipv4);
    }

    Membership membership() {
        return new Membership(name, aliases, address);
    }
}
