package io.queztl.docker.http;

/** The routes of Docker's API that this engine does not support, each with its error message. */
public final class Refusals {
    private static final int NO_SWARM = 503;

    private Refusals() {}

    public static void addTo(Routes routes) {
        String swarm = "swarm mode is not supported; containers are VMs on this host.";
        for (String path :
                new String[] {"/swarm", "/nodes", "/services", "/tasks", "/secrets", "/configs"}) {
            routes.refuse("GET", path, swarm);
        }
        // The clean-up of clients takes this status for "there was nothing to leave".
        routes.add(
                "POST",
                "/swarm/leave",
                exchange -> {
                    throw new DockerException(NO_SWARM, "This node is not part of a swarm");
                });
        routes.refuse("POST", "/swarm/{what}", swarm);

        routes.refuse("POST", "/plugins/{what*}", "plugins are not supported.");
        routes.refuse("GET", "/images/search", "searching registries is not supported.");
    }
}
