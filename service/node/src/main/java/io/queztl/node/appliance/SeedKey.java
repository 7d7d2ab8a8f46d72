package io.queztl.node.appliance;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.base.CommandException;
import java.net.InetAddress;
import java.util.Locale;
import java.util.regex.Pattern;

/**
 * The settings of a {@link Seed}. Scripts copy values into other files, so each has a strict form.
 */
public enum SeedKey {
    VERSION("1; this seed needs a newer Queztl", "1"),
    NAME("up to 63 letters, digits and '-'", "[A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?"),
    INTERFACE(
            "a name such as eno1, or a MAC address",
            "[A-Za-z0-9]{1,15}|\\p{XDigit}{2}(:\\p{XDigit}{2}){5}"),
    ADDRESS(
            "an address with its length, such as 192.168.1.10/24",
            "[0-9.]+/([1-9]|[12][0-9]|3[0-2])|\\p{XDigit}*:[\\p{XDigit}:]+/([1-9][0-9]?|1[01][0-9]|12[0-8])"),
    GATEWAY("an IP address", "[\\p{XDigit}.:]+"),
    DNS("IP addresses", "[\\p{XDigit}.:]+"),
    NTP("names or addresses of time servers", "[A-Za-z0-9.:-]+"),
    BRIDGE_PORTS("a number from 0 to 1000", "0|[1-9][0-9]{0,2}|1000"),
    ADMIN_TOKEN(
            "32 to 128 random letters and digits, as from 'openssl rand -hex 32'",
            "[A-Za-z0-9]{32,128}"),
    ADMIN_TOKEN_SHA256("64 small hexadecimal digits", "[0-9a-f]{64}"),
    SSH_KEY(
            "the line of a public key, such as ssh-ed25519 AAAA...",
            "(ssh|ecdsa|sk)-[a-z0-9@.-]+ AAAA[A-Za-z0-9+/=]{60,}( \\P{Cc}*)?"),
    CLUSTER_PEERS("nodes as HOST or HOST:PORT", "\\p{Graph}+"),
    CLUSTER_ADDRESS("HOST or HOST:PORT", "\\p{Graph}+"),
    CLUSTER_SECRET(
            "24 or more random characters, as from 'openssl rand -hex 32'", "\\p{Graph}{24,}"),
    CLUSTER_TOKEN("what 'queztl cluster token' prints", "\\p{Graph}{24,}"),
    CEPH_MONITORS("monitors as HOST or HOST:PORT", "[A-Za-z0-9.:\\[\\]-]+"),
    CEPH_USER("a name such as client.queztl", "[A-Za-z0-9][A-Za-z0-9._-]*"),
    CEPH_KEY("what 'ceph auth get-key' prints", "[A-Za-z0-9+/=]{24,}"),
    INSTALL("a disk's serial number or path", "\\p{Print}+");

    private static final Pattern IPV4 =
            Pattern.compile("(0|[1-9][0-9]{0,2})(\\.(0|[1-9][0-9]{0,2})){3}");

    final String expected;
    private final Pattern form;

    SeedKey(String expected, String form) {
        this.expected = expected;
        this.form = Pattern.compile(form);
    }

    /** Whether a line may have several values, with commas or spaces between them. */
    boolean isList() {
        return switch (this) {
            case ADDRESS, GATEWAY, DNS, NTP, CLUSTER_PEERS, CEPH_MONITORS -> true;
            default -> false;
        };
    }

    boolean accepts(String value) {
        if (!form.matcher(value).matches()) {
            return false;
        }
        try {
            if (this == CLUSTER_PEERS || this == CLUSTER_ADDRESS) {
                NodeAddress _ = NodeAddress.parse(value);
            } else if (this == ADDRESS || this == GATEWAY || this == DNS) {
                String address = value.replaceFirst("/.*", "");
                // Java also accepts 10.1, which networkd does not.
                return !InetAddress.ofLiteral(address).isAnyLocalAddress()
                        && (address.contains(":") || IPV4.matcher(address).matches());
            }
            return true;
        } catch (IllegalArgumentException | CommandException e) {
            return false;
        }
    }

    /** Returns the name in a seed. */
    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
