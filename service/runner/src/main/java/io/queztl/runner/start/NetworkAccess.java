package io.queztl.runner.start;

import io.queztl.base.files.Home;
import io.queztl.devices.net.Endpoint;
import io.queztl.devices.net.EndpointState;
import io.queztl.devices.net.NetworkMember;
import io.queztl.devices.net.PublishedPort;
import io.queztl.store.network.NetworkJoiner;
import io.queztl.vmm.builder.NetworkFinder;
import io.queztl.vmm.config.Membership;
import java.io.IOException;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Connects one VM to the named networks of its node. */
public final class NetworkAccess implements NetworkFinder {
    private final NetworkJoiner joiner;
    private final Supplier<List<String>> names;

    /**
     * Creates the access for one VM.
     *
     * @param vmId null for a transient VM
     * @param names the VM's host names, read each time it joins a network; invalid ones are skipped
     */
    public NetworkAccess(Home home, @Nullable String vmId, Supplier<List<String>> names) {
        joiner = new NetworkJoiner(home, vmId);
        this.names = names;
    }

    @Override
    public Endpoint join(Membership membership) throws IOException {
        Endpoint endpoint =
                joiner.join(
                        membership.network(),
                        membership.address(),
                        Stream.concat(
                                        names.get().stream()
                                                .filter(name ->
                                                        NetworkMember.NAME.matcher(name).matches()),
                                        membership.aliases().stream())
                                .toList());
        endpoint.link(membership.links());
        return endpoint;
    }

    @Override
    public Endpoint standby(EndpointState source) throws IOException {
        return joiner.standby(source);
    }

    @Override
    public List<PublishedPort> clusterPorts() {
        return joiner.clusterPorts();
    }

    @Override
    public boolean isBalanced() {
        return joiner.isBalanced();
    }

    @Override
    public Endpoint joinPorts() throws IOException {
        return joiner.joinPorts();
    }
}
