package io.queztl.runner.start;

import io.queztl.base.files.Home;
import io.queztl.devices.net.Endpoint;
import io.queztl.devices.net.EndpointState;
import io.queztl.devices.net.ExtraAddresses;
import io.queztl.devices.net.NetworkMember;
import io.queztl.devices.net.PublishedPort;
import io.queztl.store.network.NetworkJoiner;
import io.queztl.vmm.builder.NetworkFinder;
import io.queztl.vmm.config.EndpointSettings;
import io.queztl.vmm.config.Membership;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Connects one VM to the named networks of its node. */
public final class NetworkAccess implements NetworkFinder {
    private static final int SHORT_ID = 12;

    private final NetworkJoiner joiner;
    private final @Nullable String vmId;
    private final Supplier<List<String>> names;
    private final boolean container;

    /**
     * Creates the access for one VM.
     *
     * @param vmId null for a transient VM
     * @param names the VM's host names, read each time it joins a network; invalid ones are skipped
     * @param container whether the guest takes endpoint settings and IPv6 addresses
     */
    public NetworkAccess(
            Home home, @Nullable String vmId, Supplier<List<String>> names, boolean container) {
        joiner = new NetworkJoiner(home, vmId);
        this.names = names;
        this.vmId = vmId;
        this.container = container;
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
        EndpointSettings settings = membership.settings();
        if (settings != null && !container) {
            throw new IOException(
                    "cannot join network '%s': only a container with IPv6 enabled takes endpoint settings; leave them out"
                            .formatted(membership.network()));
        }
        ExtraAddresses extra =
                container
                        ? Objects.requireNonNullElse(settings, EndpointSettings.NONE).addresses()
                        : ExtraAddresses.NONE;
        Endpoint endpoint = joiner.join(membership.network(), membership.address(), all, extra);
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
