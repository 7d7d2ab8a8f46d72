package io.queztl.docker.container;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.spec.HostGateway;
import io.queztl.base.json.JsonObject;
import java.util.List;

/** The entries of {@code --add-host}. */
public final class ExtraHosts {
    /**
     * The address of the engine's built-in containers: the gateway of the default network. In any
     * other network it stands for the gateway there.
     */
    public static final String BUILT_IN = NetworkInfo.DEFAULT.gateway();

    private ExtraHosts() {}

    /** Returns those of a {@code HostConfig} as a VM takes them. */
    static List<String> of(JsonObject host) {
        return host.textOrTexts("ExtraHosts").stream()
                .map(each ->
                        each.endsWith(":" + BUILT_IN)
                                ? each.substring(0, each.length() - BUILT_IN.length())
                                        + HostGateway.CLOSED
                                : each)
                .toList();
    }

    /** Whether a container has a name for the built-in containers. */
    public static boolean nameBuiltIn(Container container) {
        return of(container.host()).stream()
                .anyMatch(each -> each.endsWith(":" + HostGateway.CLOSED));
    }
}
