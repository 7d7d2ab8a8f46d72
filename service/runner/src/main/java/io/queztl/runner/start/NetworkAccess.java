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
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Connects one VM to the named networks of its node. */
public final class NetworkAccess implements NetworkFinder {
    private static final int SHORT_ID = 12;

    private final NetworkJoiner joiner;
    private final @Nullable String vmId;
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
        this.vmId = vmId;
    }

    @Override
    public Endpoint join(Membership membership) throws IOException {
        List<String> all = new ArrayList<>();
        for (String name : names.get()) {
            // Links and 'docker inspect' find a container of the default network by its short id.
            if (membership.network().equals(Membership.DEFAULT)
                    ? vmId != null && name.length() == SHORT_ID && vmId.startsWith(name)
                    : NetworkMember.NAME.matcher(name).matches()) {
                all.add(name);
            }
        }
        all.addAll(membership.aliases());
        Endpoint endpoint = joiner.join(membership.network(), membership.address(), all);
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
