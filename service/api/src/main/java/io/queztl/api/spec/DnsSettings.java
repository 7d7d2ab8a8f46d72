package io.queztl.api.spec;

import static io.queztl.base.CommandException.usage;

import io.queztl.base.CommandException;
import io.queztl.devices.net.user.UserNetworkOptions;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A container's {@code /etc/resolv.conf}. Empty lists keep the network's settings.
 *
 * @param servers IP addresses of name servers
 * @param search domains for short names; {@code .} alone for none
 * @param options as in resolv.conf(5), such as {@code ndots:2}
 */
public record DnsSettings(List<String> servers, List<String> search, List<String> options) {
    private static final int PORT = 53;
    private static final String OPTION = "[A-Za-z0-9_:-]{1,64}";

    /**
     * Checks the syntax.
     *
     * @throws CommandException if it is wrong
     */
    public DnsSettings {
        servers = List.copyOf(servers);
        search = List.copyOf(search);
        options = List.copyOf(options);
        servers.forEach(DnsSettings::address);
        check(search, "[A-Za-z0-9_.-]{1,253}", "--dns-search takes a domain, not '%s'.");
        check(options, OPTION, "--dns-option takes an option such as ndots:2, not '%s'.");
    }

    /** Whether nothing is set. */
    public boolean isEmpty() {
        return servers.isEmpty() && search.isEmpty() && options.isEmpty();
    }

    /**
     * Returns a container's settings with the host's resolver options, unless it has its own.
     *
     * @param hostFile the text of the host's {@code resolv.conf}
     */
    public static @Nullable DnsSettings withHostOptions(
            @Nullable DnsSettings own, String hostFile) {
        if (own != null && !own.options.isEmpty()) {
            return own;
        }
        List<String> options = new ArrayList<>();
        for (String line : hostFile.split("\n", -1)) {
            if (line.startsWith("options")) {
                for (String word :
                        line.substring("options".length())
                                .strip()
                                .split("[#;]", -1)[0]
                                .split("\\s+", -1)) {
                    if (word.matches(OPTION)) {
                        options.add(word);
                    }
                }
            }
        }
        // systemd-resolved sets these two for its own server; a guest starts sooner without them.
        if (List.of("edns0", "trust-ad").containsAll(options)) {
            return own;
        }
        return own == null
                ? new DnsSettings(List.of(), List.of(), options)
                : new DnsSettings(own.servers, own.search, options);
    }

    private static void check(List<String> texts, String pattern, String otherwise) {
        for (String text : texts) {
            if (!text.matches(pattern)) {
                throw usage(otherwise.formatted(text));
            }
        }
    }

    private static InetSocketAddress address(String text) {
        try {
            if (text.matches("[0-9]+(\\.[0-9]+){3}|[0-9A-Fa-f.]*:[0-9A-Fa-f:.]+")) {
                return new InetSocketAddress(InetAddress.ofLiteral(text), PORT);
            }
        } catch (IllegalArgumentException e) {
            // Refused below.
        }
        throw usage("--dns takes an IP address, not '%s'.".formatted(text));
    }

    /** Whether a VM with these devices is in a named network, whose gateway resolves its names. */
    public static boolean usesGateway(List<DeviceConfig> devices) {
        return devices.stream().anyMatch(each -> member(each) != null);
    }

    /** Makes the gateway of a named network forward other names to the guest's name servers. */
    static List<DeviceConfig> forwarded(Guest guest, List<DeviceConfig> devices) {
        DnsSettings dns = guest instanceof Guest.Image image ? image.surroundings().dns() : null;
        if (dns == null || dns.servers.isEmpty()) {
            return devices;
        }
        List<DeviceConfig> all = new ArrayList<>();
        for (DeviceConfig device : devices) {
            NetConfig.UserLink link = member(device);
            all.add(
                    link != null && device instanceof NetConfig net
                            ? new NetConfig(
                                    new NetConfig.UserLink(
                                            dns.resolving(link.options()), link.networks()),
                                    net.mac(),
                                    net.mtu(),
                                    net.capture())
                            : device);
        }
        return all;
    }

    /** The link of an interface whose gateway resolves the names of other VMs; else null. */
    private static NetConfig.@Nullable UserLink member(DeviceConfig device) {
        return device instanceof NetConfig net
                        && net.link() instanceof NetConfig.UserLink user
                        && user.networks().stream()
                                .anyMatch(each ->
                                        !each.network().equals(Membership.DEFAULT)
                                                || !each.links().isEmpty())
                ? user
                : null;
    }

    private UserNetworkOptions resolving(UserNetworkOptions network) {
        return new UserNetworkOptions(
                network.subnet(),
                network.hostname(),
                network.mtu(),
                servers.stream().map(DnsSettings::address).toList(),
                network.ipv6(),
                network.hostAccess(),
                network.hostLoopback(),
                network.restricted(),
                network.allowed(),
                network.denied(),
                network.forwards(),
                network.destinations());
    }
}
