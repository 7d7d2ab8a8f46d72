package io.queztl.vmm.config;

import io.queztl.devices.net.ExtraAddresses;
import io.queztl.devices.net.IpAddress;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * What a container sets on its interface in a named network.
 *
 * @param ipv6 its address in the network's IPv6 subnet; null for any
 * @param linkLocal link-local addresses of either family
 * @param sysctls each such as {@code net.ipv4.conf.IFNAME.log_martians=1}
 */
public record EndpointSettings(
        @Nullable String ipv6, List<String> linkLocal, List<String> sysctls) {
    private static final int MAX_LINK_LOCAL = 8;
    private static final int MAX_SYSCTLS = 32;
    private static final Pattern SYSCTL =
            Pattern.compile(
                    "net\\.(ipv4|ipv6|mpls)\\.([a-z]{1,16})\\.(?:IFNAME|ifname)\\.([a-z0-9_]{1,64})=([-0-9a-fA-Fx:]{1,64})");

    /** Sets nothing. */
    public static final EndpointSettings NONE = new EndpointSettings(null, List.of(), List.of());

    /** Checks addresses and sysctls. */
    public EndpointSettings {
        linkLocal = List.copyOf(linkLocal);
        sysctls = List.copyOf(sysctls);
        if (linkLocal.size() > MAX_LINK_LOCAL || sysctls.size() > MAX_SYSCTLS) {
            throw invalid(
                    "an endpoint can have at most %d link-local addresses and %d sysctls."
                            .formatted(MAX_LINK_LOCAL, MAX_SYSCTLS));
        }
        if (ipv6 != null && address(ipv6).isV4()) {
            throw invalid("'%s' is not an IPv6 address.".formatted(ipv6));
        }
        for (String each : linkLocal) {
            if (!address(each).isLinkLocal()) {
                throw invalid(
                        "'%s' is not a link-local address; use one of 169.254.0.0/16 or fe80::/10."
                                .formatted(each));
            }
        }
        for (String each : sysctls) {
            if (!SYSCTL.matcher(each).matches()) {
                throw invalid(
                        "invalid sysctl '%s' of an endpoint; expected, for example, net.ipv4.conf.IFNAME.log_martians=1."
                                .formatted(each));
            }
        }
    }

    /** The addresses to request in the network. */
    public ExtraAddresses addresses() {
        return new ExtraAddresses(
                true,
                ipv6 == null ? null : address(ipv6),
                linkLocal.stream().map(EndpointSettings::address).distinct().toList());
    }

    /**
     * Each sysctl as three words: the folder of the interfaces below {@code net}, name and value.
     */
    public List<String> sysctlWords() {
        return sysctls.stream()
                .map(each -> SYSCTL.matcher(each).replaceFirst("$1/$2 $3 $4"))
                .toList();
    }

    private static IpAddress address(String text) {
        try {
            return IpAddress.parsePlain(text);
        } catch (IllegalArgumentException e) {
            throw new VmException(VmException.Code.CONFIGURATION, e.getMessage() + ".", e);
        }
    }

    private static VmException invalid(String message) {
        return new VmException(VmException.Code.CONFIGURATION, message);
    }
}
