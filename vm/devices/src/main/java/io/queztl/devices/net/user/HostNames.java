package io.queztl.devices.net.user;

import io.queztl.devices.net.IpAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * What the host's {@code /etc/resolv.conf} and {@code /etc/hosts} say now: the files are read again
 * when they have changed. Guarded by the stack's lock.
 */
final class HostNames {
    private static final long CHECK_NANOS = 2_000_000_000L;
    private static final int MAX_RESOLVERS = 3; // as resolv.conf(5)
    private static final int DNS_PORT = 53;

    /** What a domain may be made of, and no shell or file of the guest could misread. */
    private static final Pattern DOMAIN =
            Pattern.compile("(?=.{1,254}$)[A-Za-z0-9_-]{1,63}(\\.[A-Za-z0-9_-]{1,63})*\\.?");

    private final WatchedFile resolvConf;
    private final WatchedFile hosts;
    private final List<InetSocketAddress> fixed;
    private List<InetSocketAddress> resolvers = List.of();
    private List<String> domains = List.of();
    private Map<String, List<IpAddress>> names = Map.of();

    /**
     * @param fixed resolvers to take instead of those of the file, if there are any
     */
    HostNames(Path resolvConf, Path hosts, List<InetSocketAddress> fixed) {
        this.resolvConf = new WatchedFile(resolvConf, CHECK_NANOS);
        this.hosts = new WatchedFile(hosts, CHECK_NANOS);
        this.fixed = fixed;
    }

    /** The DNS servers to ask, the preferred one first. */
    List<InetSocketAddress> resolvers() {
        if (!fixed.isEmpty()) {
            return fixed;
        }
        resolvConf.whenChanged(this::readResolvConf);
        return resolvers;
    }

    /** The domains in which the host looks for short names, in their order. */
    List<String> searchDomains() {
        resolvConf.whenChanged(this::readResolvConf);
        return domains;
    }

    private void readResolvConf(List<String> lines) {
        List<InetSocketAddress> found = new ArrayList<>();
        List<String> searched = List.of();
        for (String line : lines) {
            String[] words = line.strip().split("\\s+");
            if (words.length < 2) {
                continue;
            }
            switch (words[0]) {
                case "nameserver" -> {
                    if (found.size() < MAX_RESOLVERS) {
                        add(found, words[1]);
                    }
                }
                // The last line of either counts.
                case "search", "domain" ->
                        searched =
                                Arrays.stream(words, 1, words.length)
                                        .filter(word -> DOMAIN.matcher(word).matches())
                                        .map(HostNames::withoutDot)
                                        .distinct()
                                        .toList();
                default -> {}
            }
        }
        resolvers = found;
        domains = searched;
    }

    private static String withoutDot(String domain) {
        return domain.endsWith(".") ? domain.substring(0, domain.length() - 1) : domain;
    }

    private void add(List<InetSocketAddress> found, String literal) {
        try {
            // With its zone, as in fe80::1%eth0: the host's sockets need it.
            found.add(new InetSocketAddress(IpAddress.host(literal), DNS_PORT));
        } catch (IllegalArgumentException e) {
            if (literal.indexOf('%') > 0) {
                resolvConf.again(); // the interface may come yet
            }
        }
    }

    /** The addresses that the host's file gives to a name, or null. */
    @Nullable List<IpAddress> lookUp(String name) {
        hosts.whenChanged(lines -> {
            Map<String, List<IpAddress>> found = new HashMap<>();
            for (String line : lines) {
                int comment = line.indexOf('#');
                String text = comment < 0 ? line : line.substring(0, comment);
                String[] words = text.strip().split("\\s+");
                for (int i = 1; i < words.length; i++) {
                    name(found, words[0], words[i]);
                }
            }
            names = found;
        });
        return names.get(name.toLowerCase(Locale.ROOT));
    }

    private static void name(Map<String, List<IpAddress>> found, String literal, String name) {
        try {
            IpAddress address = IpAddress.parse(literal);
            found.computeIfAbsent(name.toLowerCase(Locale.ROOT), n -> new ArrayList<>())
                    .add(address);
        } catch (IllegalArgumentException e) {
            // Not an address, or one with a zone: of no use to a guest.
        }
    }
}
