package io.queztl.devices.net.user;

import io.queztl.devices.net.IpAddress;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * The only places that a guest may go to, if there are any. Those with names are known by the
 * answers that the guest's DNS server has passed on, which come from the host's own servers; other
 * names are not asked for. Guarded by the stack's lock.
 */
final class Destinations {
    /** Those that were not looked up for the longest time are forgotten first. */
    private static final int MOST_ADDRESSES = 10_000;

    private static final int MOST_NAMES = 20;

    /** Each refused destination is reported once, up to this many in total. */
    private static final int MOST_TOLD = 200;

    private final List<Destination> all;
    private final Supplier<List<String>> domains;
    private final LinkedHashMap<IpAddress, Set<String>> names = new LinkedHashMap<>();
    private final Set<String> told = new HashSet<>();
    private volatile Consumer<String> listener = line -> {};

    /**
     * @param texts as {@link Destination#parse} has them; none for no restriction
     * @param domains in which the guest looks for short names
     */
    Destinations(List<String> texts, Supplier<List<String>> domains) {
        all = texts.stream().map(Destination::parse).toList();
        this.domains = domains;
    }

    /** Sets the listener for refusals, which receives messages without a final full stop. */
    void listener(Consumer<String> told) {
        listener = told;
    }

    /** Whether the guest may go to some places only. */
    boolean restrict() {
        return !all.isEmpty();
    }

    /** Whether the guest may go there. */
    boolean has(IpAddress address, int port) {
        return all.stream()
                .anyMatch(each ->
                        each.has(port) && (each.contains(address) || isCalled(each, address)));
    }

    /** Whether it may go to some port of an address. */
    boolean has(IpAddress address) {
        return names.containsKey(address) || all.stream().anyMatch(each -> each.contains(address));
    }

    /** Whether the user listed this exact address, and so allows it whatever is there. */
    boolean isNamed(IpAddress address, int port) {
        return all.stream().anyMatch(each -> each.has(port) && each.is(address));
    }

    private boolean isCalled(Destination place, IpAddress address) {
        return names.getOrDefault(address, Set.of()).stream()
                .anyMatch(name -> isCalled(place, name));
    }

    /** Whether the guest may ask for a name. */
    boolean hasName(String name) {
        String lower = name.toLowerCase(Locale.ROOT);
        return all.stream().anyMatch(each -> isCalled(each, lower));
    }

    private boolean isCalled(Destination place, String name) {
        if (place.isCalled(name)) {
            return true;
        }
        for (String domain : domains.get()) {
            String end = "." + domain.toLowerCase(Locale.ROOT);
            if (name.endsWith(end)
                    && place.isCalled(name.substring(0, name.length() - end.length()))) {
                return true;
            }
        }
        return false;
    }

    /** A name that the guest may ask for has these addresses. */
    void learn(String name, List<IpAddress> addresses) {
        for (IpAddress address : addresses) {
            Set<String> known = names.remove(address);
            Set<String> now = known == null ? new HashSet<>() : known;
            if (now.size() < MOST_NAMES) {
                boolean _ = now.add(name.toLowerCase(Locale.ROOT));
            }
            names.put(address, now);
            if (names.size() > MOST_ADDRESSES) {
                names.pollFirstEntry();
            }
        }
    }

    /** Reports a refused address; port 0 for none. */
    void refused(IpAddress address, int port) {
        String host = address.inet().getHostAddress();
        refused(port == 0 ? host : (address.isV4() ? "%s:%d" : "[%s]:%d").formatted(host, port));
    }

    /** Reports a refused destination. */
    void refused(String place) {
        if (told.size() < MOST_TOLD && told.add(place)) {
            listener.accept(
                    BlockedAccess.line(place)
                            + (told.size() < MOST_TOLD ? "" : "; further ones are not reported"));
        }
    }

    /** What was learnt, for a snapshot: the guest does not ask again for what it remembers. */
    List<String> state() {
        List<String> lines = new ArrayList<>();
        names.forEach((address, called) ->
                called.forEach(name -> lines.add(address.inet().getHostAddress() + " " + name)));
        return lines;
    }

    /**
     * Puts it back.
     *
     * @throws IllegalArgumentException if it is none
     */
    void restore(List<String> lines) {
        names.clear();
        for (String line : lines) {
            int space = line.indexOf(' ');
            if (space < 1) {
                throw new IllegalArgumentException("expected an address and a name: " + line);
            }
            learn(line.substring(space + 1), List.of(IpAddress.parse(line.substring(0, space))));
        }
    }
}
