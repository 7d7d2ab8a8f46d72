package io.queztl.api.resource;

import io.queztl.base.CommandException;
import io.queztl.vmm.config.Membership;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/**
 * The named networks of a node. A network is identified by its name, its id, or a unique prefix of
 * its id. Failures are {@link CommandException}s.
 */
public interface NetworkService {
    /**
     * A running VM in a network.
     *
     * @param address its IPv4 address there
     * @param names its host names there
     * @param ipv6 its IPv6 address there, or null
     */
    record Member(String address, List<String> names, @Nullable String ipv6) {
        /** Copies the names. */
        public Member {
            names = List.copyOf(names);
        }

        /** Creates one with IPv4 only. */
        public Member(String address, List<String> names) {
            this(address, names, null);
        }
    }

    /**
     * Creates a network.
     *
     * @throws CommandException if the request is invalid, or its name or subnet is in use
     */
    NetworkInfo create(NetworkRequest request);

    /** All usable networks, sorted by name. */
    List<NetworkInfo> list();

    /** The networks that cannot be read: the reason for each, by name. */
    SortedMap<String, String> damaged();

    /**
     * Returns a network, or null if it does not exist.
     *
     * @throws CommandException if it is damaged
     */
    @Nullable NetworkInfo find(String network);

    /**
     * Returns a network.
     *
     * @throws CommandException if it does not exist or is damaged
     */
    NetworkInfo get(String network);

    /** The running VMs in a network. */
    List<Member> members(NetworkInfo network);

    /**
     * The names of the networks that persistent VMs, running or not, are configured to join. A VM
     * whose description cannot be read counts for all networks of its node.
     */
    Set<String> referenced();

    /** The networks that have no running VM and are not {@linkplain #referenced referenced}. */
    List<NetworkInfo> unused();

    /** The names of the persistent VMs, running or not, that are configured to join a network. */
    List<String> users(String network);

    /**
     * Deletes a network, which may be damaged.
     *
     * @param despiteStopped true to delete it although stopped VMs need it, as Docker does
     * @return its name
     * @throws CommandException if it does not exist, or a VM uses it
     */
    String remove(String network, @Nullable Boolean despiteStopped);

    /** Deletes a network that no VM, running or stopped, uses; returns its name. */
    default String remove(String network) {
        return remove(network, false);
    }

    /**
     * Connects a running or stopped VM to a network. The connection also applies to later starts.
     *
     * @param vm its name or id
     * @param mac for a new interface of a stopped container; null to use the first interface
     * @return its address in the network; null if it is not running
     */
    @Nullable String connect(String vm, Membership membership, @Nullable String mac);

    /**
     * Disconnects a running or stopped VM from a network, which may have been deleted.
     *
     * @param vm its name or id
     * @throws CommandException if it is not connected
     */
    void disconnect(String vm, String network);
}
