package io.queztl.store.network;

import static io.queztl.base.CommandException.usage;

import io.queztl.base.CommandException;
import io.queztl.devices.net.Subnet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.IntPredicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The addresses of a network that go to VMs without a fixed one. They are stored as labels of the
 * network ({@code docs/formats/networks.md}).
 *
 * @param range a part of the subnet, such as {@code 10.1.2.128/25}; null for all of it
 * @param excluded single addresses, by any names
 */
public record AddressPool(@Nullable String range, Map<String, String> excluded) {
    private static final String RANGE = "io.queztl.ip-range";
    private static final String EXCLUDED = "io.queztl.aux-address.";

    /** Reads a network's labels. */
    public static AddressPool of(Map<String, String> labels) {
        Map<String, String> excluded = new TreeMap<>();
        labels.forEach((name, value) -> {
            if (name.startsWith(EXCLUDED)) {
                excluded.put(name.substring(EXCLUDED.length()), value);
            }
        });
        return new AddressPool(labels.get(RANGE), excluded);
    }

    /** Returns the labels that do not describe the pool. */
    public static Map<String, String> otherLabels(Map<String, String> labels) {
        Map<String, String> others = new LinkedHashMap<>(labels);
        others.keySet().removeIf(name -> name.equals(RANGE) || name.startsWith(EXCLUDED));
        return others;
    }

    /** Returns labels with this pool added. */
    public Map<String, String> addedTo(Map<String, String> labels) {
        Map<String, String> all = new LinkedHashMap<>(labels);
        if (range != null) {
            all.put(RANGE, range);
        }
        excluded.forEach((name, address) -> all.put(EXCLUDED + name, address));
        return all;
    }

    /** Whether it is the whole subnet. */
    public boolean isWhole() {
        return range == null && excluded.isEmpty();
    }

    /**
     * Returns the test for the pool's addresses.
     *
     * @throws CommandException if the pool is malformed, or not within the subnet
     */
    IntPredicate within(Subnet subnet) {
        try {
            Subnet part = range == null ? subnet : Subnet.parse(range);
            Set<Integer> others =
                    excluded.values().stream().map(Subnet::address).collect(Collectors.toSet());
            if (part.bits() < subnet.bits()
                    || !subnet.contains(part.base())
                    || !others.stream().allMatch(subnet::contains)) {
                throw usage(
                        "--ip-range and --aux-address must be within the subnet %s."
                                .formatted(subnet));
            }
            return address -> part.contains(address) && !others.contains(address);
        } catch (IllegalArgumentException e) {
            throw usage("invalid --ip-range or --aux-address: %s.".formatted(e.getMessage()));
        }
    }
}
