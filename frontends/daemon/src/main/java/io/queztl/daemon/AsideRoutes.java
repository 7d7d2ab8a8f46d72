package io.queztl.daemon;

import io.queztl.api.access.Role;
import io.queztl.api.cluster.AsidePeer;
import io.queztl.api.cluster.AsidePeer.AsideCopy;
import io.queztl.api.rpc.RpcJson;
import io.queztl.base.files.Home;
import io.queztl.base.json.RecordJson;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.view.Survey;
import io.queztl.store.vm.AsideStore;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** {@code /v1/cluster/aside}: the copies that the members have set aside. */
final class AsideRoutes {
    private AsideRoutes() {}

    static void addTo(Router router, DaemonPart part) {
        router.add(Role.VIEWER, "GET", "/v1/cluster/aside", exchange -> list(exchange, part));
    }

    /** Returns what a member serves to the others. */
    static AsidePeer peer(Home home) {
        return () -> AsideStore.of(home).list().stream().map(AsideRoutes::describe).toList();
    }

    private static AsideCopy describe(AsideStore.Copy copy) {
        return copy.origin() instanceof AsideStore.Origin origin
                ? new AsideCopy(copy.id(), origin.name(), origin.time(), origin.reason())
                : new AsideCopy(copy.id(), null, null, null);
    }

    private static void list(Exchange exchange, DaemonPart part)
            throws IOException, InterruptedException {
        Map<String, Object> byNode = new LinkedHashMap<>();
        if (part.cluster() instanceof Cluster cluster) {
            RecordJson json = RpcJson.of(cluster.home());
            Map<String, List<AsideCopy>> answers =
                    Survey.ask(
                            cluster,
                            part.state().members().keySet(),
                            node -> cluster.peers().service(node, AsidePeer.class).copies());
            answers.forEach(
                    (node, copies) -> byNode.put(node, copies.stream().map(json::write).toList()));
        }
        exchange.json(200, byNode);
    }
}
