package io.queztl.vmm.config;

import io.queztl.devices.net.NetworkMember;
import io.queztl.devices.net.Subnet;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A VM's place in a named network.
 *
 * @param network what it is called
 * @param aliases names by which the others find the VM, beside its own
 * @param address that it is to have there; null for any
 * @param links names by which this VM alone finds others, each with one that they have there
 * @param settings null if there are none, so that earlier versions can read it
 */
public record Membership(
        String network,
        List<String> aliases,
        @Nullable String address,
        Map<String, String> links,
        @Nullable EndpointSettings settings) {
    /** The default network of containers, where only links give names to others. */
    public static final String DEFAULT = "bridge";

    /** Checks names and address. */
    public Membership {
        aliases = List.copyOf(aliases);
        links = Map.copyOf(links);
        settings = EndpointSettings.NONE.equals(settings) ? null : settings;
        for (String alias : aliases) {
            if (!NetworkMember.NAME.matcher(alias).matches()) {
                throw new VmException(
                        VmException.Code.CONFIGURATION,
                        "invalid network alias '%s': use letters, digits, '.', '_' and '-'."
                                .formatted(alias));
            }
        }
        if (address != null) {
            try {
                int _ = Subnet.address(address);
            } catch (IllegalArgumentException e) {
                throw new VmException(VmException.Code.CONFIGURATION, e.getMessage() + ".", e);
            }
        }
    }

    /** One without settings. */
    public Membership(
            String network,
            List<String> aliases,
            @Nullable String address,
            Map<String, String> links) {
        this(network, aliases, address, links, null);
    }

    /** One without links. */
    public Membership(String network, List<String> aliases, @Nullable String address) {
        this(network, aliases, address, Map.of());
    }

    /** Returns this membership without fixed addresses. */
    public Membership anywhere() {
        return new Membership(
                network,
                aliases,
                null,
                links,
                settings == null
                        ? null
                        : new EndpointSettings(null, List.of(), settings.sysctls()));
    }
}
