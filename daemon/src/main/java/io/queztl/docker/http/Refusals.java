package io.queztl.docker.http;

/** What Docker's API has and this engine has not, each with a sentence. */
public final class Refusals {
    private static final int NO_SWARM = 503;

    private Refusals() {}

    public static void addTo(Routes routes) {
        String swarm = "there is no swarm; a container is a VM of this host.";
        for (String path :
                new String[] {"/swarm", "/nodes", "/services", "/tasks", "/secrets", "/configs"}) {
            routes.refuse("GET", path, swarm);
        }
        // The clean-up of clients takes this status for "there was nothing to leave".
        routes.add(
                "POST",
                "/swarm/leave",
                call -> {
                    throw new DockerException(NO_SWARM, "This node is not part of a swarm");
                });
        routes.refuse("POST", "/swarm/{what}", swarm);
        routes.refuse(
                "GET",
                "/containers/{id}/attach/ws",
                "there is no WebSocket for containers; attach with a POST request.");
        routes.refuse(
                "GET",
                "/distribution/{name*}/json",
                "registries are not inspected; pull the image and inspect that.");
        routes.refuse("GET", "/plugins", "there are no plugins.");
        routes.refuse("GET", "/images/search", "registries are not searched.");
    }
}
