package io.queztl.runner.start;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.base.files.Home;
import io.queztl.devices.net.Endpoint;
import io.queztl.devices.net.NetworkMember;
import io.queztl.store.network.NetworkStore;
import io.queztl.vmm.builder.NetworkFinder;
import io.queztl.vmm.config.Membership;
import java.io.IOException;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Leads one VM to the networks of its user. */
public final class NetworkAccess implements NetworkFinder {
    private final Home home;
    private final Supplier<List<String>> names;

    /**
     * @param home of the node
     * @param names by which other VMs find this one in all its networks, when it joins one; what
     *     makes none is left out
     */
    public NetworkAccess(Home home, Supplier<List<String>> names) {
        this.home = home;
        this.names = names;
    }

    @Override
    public Endpoint join(Membership wanted) throws IOException {
        NetworkStore store = NetworkStore.of(home);
        NetworkInfo network = store.find(wanted.network());
        if (network == null) {
            throw new IOException(
                    "the network '%s' was deleted; 'queztl network create' makes one"
                            .formatted(wanted.network()));
        }
        Endpoint endpoint =
                Endpoint.join(
                        store.place(network),
                        wanted.address(),
                        Stream.concat(
                                        names.get().stream()
                                                .filter(name ->
                                                        NetworkMember.NAME.matcher(name).matches()),
                                        wanted.aliases().stream())
                                .toList());
        endpoint.link(wanted.links());
        return endpoint;
    }
}
