package io.queztl.cluster.network;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.resource.NetworkService;
import io.queztl.base.CommandException;
import io.queztl.store.network.Reservation;
import io.queztl.vmm.config.Membership;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What the members ask each other about networks. Failures are {@link CommandException}s. */
public interface NodeNetworks {
    /** Returns once the node's files and its link follow a state of at least this index. */
    void sync(long index) throws IOException, InterruptedException;

    /** Sets up the node's bridges; fails unless that of a network exists afterwards. */
    void requireBridge(NetworkInfo network) throws IOException, InterruptedException;

    /** Fails unless the node can listen on these ports now. */
    void checkPorts(List<Reservation.Port> ports);

    /** Fails unless the node's link can serve a new group, and listen on its ports now. */
    void checkGroup(Reservation group) throws IOException;

    /** The networks that are local to the node. */
    List<NetworkInfo> localNetworks();

    /** The node's running VMs in a network; for a bridge, their interfaces, without addresses. */
    List<NetworkService.Member> members(NetworkInfo network)
            throws IOException, InterruptedException;

    /** The networks that the node's persistent VMs are configured to join. */
    List<String> referenced();

    /** Whether the node has a VM of this name or id. */
    boolean hasVm(String vm);

    /** See {@link NetworkService#connect}; for a VM of the node. */
    @Nullable String connect(String vm, Membership membership, @Nullable String mac)
            throws IOException, InterruptedException;

    /** See {@link NetworkService#disconnect}; for a VM of the node. */
    void disconnect(String vm, String network) throws IOException, InterruptedException;
}
