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

/** Connects one VM to the named networks of its node. */
public final class NetworkAccess implements NetworkFinder {
    private final Home home;
    private final Supplier<List<String>> names;

    /**
     * Creates the access for one VM.
     *
     * @param names the VM's host names, read each time it joins a network; invalid ones are skipped
     */
    public NetworkAccess(Home home, Supplier<List<String>> names) {
        this.home = home;
        this.names = names;
    }

    @Override
    public Endpoint join(Membership membership) throws IOException {
        NetworkStore store = NetworkStore.of(home);
        NetworkInfo network = store.find(membership.network());
        if (network == null) {
            throw new IOException(
                    "network '%s' was deleted; create it again with 'queztl network create'"
                            .formatted(membership.network()));
        }
        Endpoint endpoint =
                Endpoint.join(
                        store.place(network),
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
}
