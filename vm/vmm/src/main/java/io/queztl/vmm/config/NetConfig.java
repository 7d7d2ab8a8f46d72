package io.queztl.vmm.config;

import io.queztl.devices.net.MacAddress;
import io.queztl.devices.net.Subnet;
import io.queztl.devices.net.TapNetwork;
import io.queztl.devices.net.user.PortForward;
import io.queztl.devices.net.user.UserNetworkOptions;
import io.queztl.devices.virtio.net.VirtioNet;
import io.queztl.linux.Tap;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A network interface of a VM.
 *
 * @param link what it is connected to
 * @param mac its Ethernet address, null for one that belongs to the VM's first disk, or a random
 *     one
 * @param mtu the size of its largest IP packet in bytes, 0 to say nothing of it
 * @param capture a file that gets all its frames, in the pcapng format; null for none
 */
public record NetConfig(Link link, @Nullable MacAddress mac, int mtu, @Nullable Path capture)
        implements DeviceConfig {

    /** How {@link #parse} is to be called. */
    public static final String KINDS =
            "user[,OPTIONS]|tap[,name=NAME][,bridge=NAME][,queues=N][,ip=CIDR][,host-ip=CIDR]|passt,socket=PATH"
                    + "|switch[,name=NAME]|none[,mac=MAC][,mtu=BYTES][,pcap=FILE]";

    /** The syntax of {@link #KINDS}, extended by that of {@link #named}. */
    public static final String SYNTAX = "NETWORK[,alias=NAME][,ip=ADDRESS][,OPTIONS]|" + KINDS;

    private static final String USER = "user";
    private static final String ALIAS = "alias=";
    private static final String ADDRESS = "ip=";

    private static final String DEFAULT_SWITCH = "default";

    /** Where the frames go. */
    public sealed interface Link {}

    /**
     * A user-mode network, which terminates in sockets of this process.
     *
     * @param options its settings
     * @param networks the named networks it is attached to; the first gives the guest its address
     */
    public record UserLink(UserNetworkOptions options, List<Membership> networks) implements Link {
        /** Creates a link to the outside only, without named networks. */
        public UserLink(UserNetworkOptions options) {
            this(options, List.of());
        }

        /** Copies the list. */
        public UserLink {
            networks = List.copyOf(networks);
        }
    }

    /**
     * A TAP interface of the host.
     *
     * @param name empty for one that the kernel chooses
     * @param bridge the bridge whose port it becomes, or null
     * @param queues pairs of queues, 1–{@link TapNetwork#MAX_QUEUES}
     * @param address the guest's IPv4 address as {@code ADDRESS/BITS}, which Queztl's init sets; or
     *     null
     * @param hostAddress likewise for the host's end, which is then the guest's gateway
     */
    public record TapLink(
            String name,
            @Nullable String bridge,
            int queues,
            @Nullable String address,
            @Nullable String hostAddress)
            implements Link {
        /** Checks the addresses. */
        public TapLink {
            Subnet guest = address == null ? null : subnet(address);
            Subnet host = hostAddress == null ? null : subnet(hostAddress);
            if (guest != null
                    && host != null
                    && (!guest.equals(host) || Objects.equals(address, hostAddress))) {
                throw invalid(
                        "the two ends of a TAP interface need different addresses of one subnet, not %s and %s."
                                .formatted(address, hostAddress));
            }
            if (host != null && bridge != null) {
                throw invalid(
                        "a TAP interface in a bridge takes no address of the host; give that to the bridge.");
            }
        }

        /** Creates one without addresses. */
        public TapLink(String name, @Nullable String bridge, int queues) {
            this(name, bridge, queues, null, null);
        }

        private static Subnet subnet(String text) {
            String[] parts = text.split("/", -1);
            try {
                if (parts.length == 2 && parts[1].matches("[1-9][0-9]?")) {
                    int bits = Integer.parseInt(parts[1]);
                    return new Subnet(Subnet.address(parts[0]) & -1 << Integer.SIZE - bits, bits);
                }
            } catch (IllegalArgumentException e) {
                // Reported below.
            }
            throw invalid(
                    "the address of a TAP interface is like 192.168.7.2/24, not '%s'."
                            .formatted(text));
        }

        /** Returns the host's address without its length; empty if there is none. */
        public String gateway() {
            return hostAddress == null ? "" : hostAddress.substring(0, hostAddress.indexOf('/'));
        }
    }

    /**
     * A program that speaks passt's protocol.
     *
     * @param socket the Unix socket on which it listens
     */
    public record PasstLink(Path socket) implements Link {}

    /**
     * A switch between VMs of this user.
     *
     * @param folder where its ports meet
     */
    public record SwitchLink(Path folder) implements Link {}

    /** Checks the MTU. */
    public NetConfig {
        if (mtu != 0 && (mtu < VirtioNet.MIN_MTU || mtu > VirtioNet.MAX_MTU)) {
            throw invalid(
                    "the MTU must be %d to %d bytes, not %d."
                            .formatted(VirtioNet.MIN_MTU, VirtioNet.MAX_MTU, mtu));
        }
    }

    /**
     * Reads {@link #KINDS}.
     *
     * @param switches gives the folder that has a folder for each switch
     * @return null for {@code none}
     * @throws VmException if it is written differently
     */
    public static @Nullable NetConfig parse(String text, Supplier<Path> switches) {
        String[] parts = text.split(",", -1);
        Values values = new Values(text);
        List<String> user = new ArrayList<>();
        for (int i = 1; i < parts.length; i++) {
            if (parts[0].equals(USER) && !parts[i].matches("(mac|mtu|pcap)=.*")) {
                user.add(parts[i]);
            } else {
                values.add(parts[i]);
            }
        }
        MacAddress mac = null;
        String address = values.take("mac");
        if (address != null) {
            try {
                mac = MacAddress.parse(address);
            } catch (IllegalArgumentException e) {
                throw invalid("--net %s: %s.".formatted(text, e.getMessage()));
            }
        }
        int mtu = values.number("mtu", 0, VirtioNet.MIN_MTU, VirtioNet.MAX_MTU);
        Link link =
                switch (parts[0]) {
                    case USER -> new UserLink(userOptions(text, user, mtu));
                    case "tap" -> tap(values);
                    case "passt" -> new PasstLink(values.path("socket"));
                    case "switch" -> new SwitchLink(switches.get().resolve(switchName(values)));
                    case "none" -> null;
                    default -> throw values.wrong();
                };
        String pcap = values.take("pcap");
        values.end();
        Path capture = pcap == null ? null : Path.of(pcap);
        return link == null ? null : new NetConfig(link, mac, mtu, capture);
    }

    /**
     * Reads an interface of user mode by which a guest is in a named network: the name, {@code
     * alias=} as often as you like, {@code ip=}, and what {@code user} takes.
     *
     * @throws VmException if it is written differently
     */
    public static NetConfig named(String text) {
        String[] parts = text.split(",", -1);
        List<String> aliases = new ArrayList<>();
        String address = null;
        StringBuilder user = new StringBuilder(USER);
        for (int i = 1; i < parts.length; i++) {
            if (parts[i].startsWith(ALIAS)) {
                aliases.add(parts[i].substring(ALIAS.length()));
            } else if (parts[i].startsWith(ADDRESS)) {
                address = parts[i].substring(ADDRESS.length());
            } else if (parts[i].startsWith("net=")) {
                throw invalid(
                        "--net %s: a named network has its own addresses; omit net=."
                                .formatted(text));
            } else {
                user.append(',').append(parts[i]);
            }
        }
        NetConfig plain = parse(user.toString(), () -> Path.of(""));
        if (plain == null || !(plain.link instanceof UserLink link)) {
            throw new IllegalStateException("expected a user-mode network");
        }
        return plain.in(List.of(new Membership(parts[0], aliases, address)));
    }

    /**
     * Reads {@link #SYNTAX}, except for {@code none}.
     *
     * @throws VmException if it is written differently
     */
    public static NetConfig parseAny(String text, Path switches) {
        NetConfig config =
                text.matches("(user|tap|passt|switch|none)(,.*)?")
                        ? parse(text, () -> switches)
                        : named(text);
        if (config == null) {
            throw invalid("'none' is not an interface; name a network, or a kind such as 'user'.");
        }
        return config;
    }

    /** Returns a copy that is in these named networks, if this is a user-mode interface. */
    public NetConfig in(List<Membership> networks) {
        return link instanceof UserLink user
                ? new NetConfig(new UserLink(user.options(), networks), mac, mtu, capture)
                : this;
    }

    private static UserNetworkOptions userOptions(String text, List<String> parts, int mtu) {
        try {
            String size = mtu == 0 ? "" : ",mtu=" + mtu;
            String all = parts.isEmpty() ? USER : USER + "," + String.join(",", parts);
            return UserNetworkOptions.parse(all + size, List.of());
        } catch (IllegalArgumentException e) {
            throw invalid("--net %s: %s".formatted(text, e.getMessage()));
        }
    }

    /** Returns a copy with this MAC address. */
    public NetConfig of(MacAddress address) {
        return new NetConfig(link, address, mtu, capture);
    }

    /** Returns a copy with these host ports forwarded to it, if this is a user-mode interface. */
    public NetConfig forwarding(List<PortForward> forwards) {
        return link instanceof UserLink user
                ? new NetConfig(
                        new UserLink(user.options().withForwards(forwards), user.networks()),
                        mac,
                        mtu,
                        capture)
                : this;
    }

    /**
     * Returns a copy that exposes the host's own services at the gateway's address, if this is a
     * user-mode interface.
     */
    public NetConfig leadingToHost() {
        return link instanceof UserLink user
                ? new NetConfig(
                        new UserLink(user.options().withHostLoopback(), user.networks()),
                        mac,
                        mtu,
                        capture)
                : this;
    }

    /**
     * Returns a copy that lets the guest reach only these destinations.
     *
     * @throws VmException if this is not a user-mode interface, or a destination is malformed
     */
    public NetConfig reaching(List<String> places) {
        if (!(link instanceof UserLink user)) {
            throw invalid(
                    "--allow works only with user-mode networks; remove the other interfaces, or"
                            + " restrict them with a firewall.");
        }
        try {
            return new NetConfig(
                    new UserLink(user.options().withDestinations(places), user.networks()),
                    mac,
                    mtu,
                    capture);
        } catch (IllegalArgumentException e) {
            throw invalid("--allow: " + e.getMessage());
        }
    }

    private static TapLink tap(Values values) {
        String name = values.name("name");
        String bridge = values.name("bridge");
        int queues = values.number("queues", 1, 1, TapNetwork.MAX_QUEUES);
        return new TapLink(
                name == null ? "" : name,
                bridge,
                queues,
                values.take("ip"),
                values.take("host-ip"));
    }

    private static String switchName(Values values) {
        String name = values.take("name");
        if (name == null) {
            return DEFAULT_SWITCH;
        }
        if (!name.matches("[A-Za-z0-9][A-Za-z0-9_.-]{0,30}")) {
            throw invalid(
                    ("--net switch: invalid switch name '%s': use at most 31 letters, digits, '.',"
                                            + " '_' and")
                                    .formatted(name)
                            + " '-', starting with a letter or digit.");
        }
        return name;
    }

    private static VmException invalid(String message) {
        return new VmException(VmException.Code.CONFIGURATION, message);
    }

    /** What is written behind the kind; each is taken once. */
    private static final class Values {
        private final String text;
        private final Map<String, String> values = new LinkedHashMap<>();

        Values(String text) {
            this.text = text;
        }

        void add(String part) {
            int equals = part.indexOf('=');
            if (equals < 1
                    || values.put(part.substring(0, equals), part.substring(equals + 1)) != null) {
                throw wrong();
            }
        }

        @Nullable String take(String key) {
            return values.remove(key);
        }

        /** The name of an interface of the host. */
        @Nullable String name(String key) {
            String name = values.remove(key);
            if (name != null && !name.matches("[!-~&&[^/:]]{1," + Tap.MAX_NAME + "}")) {
                throw invalid(
                        ("--net %s: invalid interface name '%s': use at most %d characters,"
                                        + " without spaces, '/' or ':'.")
                                .formatted(text, name, Tap.MAX_NAME));
            }
            return name;
        }

        Path path(String key) {
            String path = values.remove(key);
            if (path == null || path.isEmpty()) {
                throw invalid("--net %s needs a path: %s=PATH.".formatted(text, key));
            }
            return Path.of(path);
        }

        int number(String key, int usual, int least, int most) {
            String value = values.remove(key);
            if (value == null) {
                return usual;
            }
            if (value.matches("[0-9]{1,9}")) {
                int number = Integer.parseInt(value);
                if (number >= least && number <= most) {
                    return number;
                }
            }
            throw invalid(
                    "--net %s: %s must be a number from %d to %d."
                            .formatted(text, key, least, most));
        }

        void end() {
            if (!values.isEmpty()) {
                throw wrong();
            }
        }

        VmException wrong() {
            return invalid("--net takes %s, not '%s'.".formatted(KINDS, text));
        }
    }
}
