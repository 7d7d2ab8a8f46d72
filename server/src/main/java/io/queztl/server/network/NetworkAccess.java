package io.queztl.server.network;

import io.queztl.devices.net.Endpoint;
import io.queztl.devices.net.NetworkMember;
import io.queztl.vmm.builder.NetworkFinder;
import io.queztl.vmm.config.Membership;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Leads one VM to the networks of its user. */
public final class NetworkAccess implements NetworkFinder {
    private final Map<String, String> environment;
    private final Supplier<List<String>> names;

    /**
     * @param environment such as {@code System.getenv()}
     * @param names by which other VMs find this one in all its networks, when it joins one; what
     *     makes none is left out
     */
    public NetworkAccess(Map<String, String> environment, Supplier<List<String>> names) {
        this.environment = Map.copyOf(environment);
        this.names = names;
    }

    @Override
    public Endpoint join(Membership wanted) throws IOException {
        NetworkStore store = NetworkStore.of(environment);
        Network network = store.find(wanted.network());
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
