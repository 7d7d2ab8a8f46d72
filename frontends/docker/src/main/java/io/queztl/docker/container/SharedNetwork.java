package io.queztl.docker.container;

import io.queztl.api.spec.RelaySettings;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.http.DockerException;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The network modes {@code host} and {@code container:NAME}. The container keeps an interface of
 * its own, and shares its listening TCP ports with the host or with the network's owner.
 *
 * @param owner the container whose network is joined; null for the host's
 */
record SharedNetwork(@Nullable Container owner) {
    static final String HOST = "host";
    static final String CONTAINER = "container:";

    /** Finds a container by its name or id. */
    @FunctionalInterface
    interface Others {
        Container get(String name) throws DockerException;
    }

    /**
     * Reads the mode of a request to create a container; null if it shares no network.
     *
     * @throws DockerException if other options contradict the mode
     */
    static @Nullable SharedNetwork of(JsonObject body, Others others, Consumer<String> warnings)
            throws DockerException {
        JsonObject host = body.object("HostConfig");
        String mode = host.text("NetworkMode");
        if (body.flag("NetworkDisabled") || !mode.equals(HOST) && !mode.startsWith(CONTAINER)) {
            return null;
        }
        boolean publishes =
                host.flag("PublishAllPorts") || !host.object("PortBindings").members().isEmpty();
        refuseIf(host.isSet("Links"), "links");
        refuseIf(body.isSet("MacAddress"), "mac-address");
        refuseIf(
                body
                        .object("NetworkingConfig")
                        .object("EndpointsConfig")
                        .members()
                        .keySet()
                        .stream()
                        .anyMatch(name -> !name.equals(mode) && !name.equals("default")),
                "other networks");
        if (mode.equals(HOST)) {
            warnings.accept(
                    "--network host shares only TCP ports, on the host's 127.0.0.1; for UDP or other addresses, leave it out and use --publish.");
            if (publishes) {
                warnings.accept("Published ports are discarded when using host network mode");
            }
            return new SharedNetwork(null);
        }
        refuseIf(publishes, "port publishing");
        refuseIf(host.isSet("Dns"), "dns");
        refuseIf(host.isSet("ExtraHosts"), "custom host-to-IP mapping");
        Container owner = others.get(mode.substring(CONTAINER.length()));
        // Traffic that is meant for a VPN must not leave by another way.
        if (owner.host().textOrTexts("CapAdd").stream()
                .anyMatch(name -> name.matches("(?i)(CAP_)?NET_ADMIN"))) {
            throw new DockerException(
                    DockerException.NOT_IMPLEMENTED,
                    ("--network %s is not supported: '%s' has NET_ADMIN, and its routes, tunnels and firewall"
                                    + " would not apply to this container; run both programs in one container.")
                            .formatted(mode, owner.vm().title()));
        }
        return new SharedNetwork(owner);
    }

    private static void refuseIf(boolean conflicts, String option) throws DockerException {
        if (conflicts) {
            throw DockerException.invalid(
                    "conflicting options: %s and the network mode".formatted(option));
        }
    }

    /** The value of {@link RelaySettings#ports}. */
    String peer() {
        return owner == null ? RelaySettings.HOST : owner.id();
    }

    /** Returns a request's {@code HostConfig} as it is stored: with the owner's id for its name. */
    Map<String, @Nullable Object> stored(JsonObject host) {
        Map<String, @Nullable Object> members = new LinkedHashMap<>(host.members());
        members.put("NetworkMode", owner == null ? HOST : CONTAINER + owner.id());
        return members;
    }
}
