package io.queztl.devices.net;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The claims to the addresses of a network. An address has several while its VM migrates; the best
 * is that of the earliest {@link Notice.Kind}, and among those the latest. One thread at a time may
 * change it; any may read.
 *
 * @param <H> what holds claims
 */
final class Roster<H> {
    /** The most addresses that are claimed at a time. */
    static final int MAX_ADDRESSES = 1 << 14;

    /** A claim; its notice is {@code PRESENT}, {@code LEAVING} or {@code UNREACHABLE}. */
    record Claim<H>(H holder, Notice notice) {
        boolean isPresent() {
            return notice.kind() == Notice.Kind.PRESENT;
        }

        boolean isReachable() {
            return notice.kind() != Notice.Kind.UNREACHABLE;
        }

        NetworkMember member() {
            return notice.member();
        }
    }

    private final NamedNetwork network;

    /** Each list is immutable and not empty, with the best claim first. */
    private final Map<Integer, List<Claim<H>>> claims = new ConcurrentHashMap<>();

    /** The member that has each extra address. */
    private final Map<IpAddress, Integer> owners = new ConcurrentHashMap<>();

    Roster(NamedNetwork network) {
        this.network = network;
    }

    /**
     * Adds or replaces the claim of a holder.
     *
     * @throws IOException if no member can have the address, or there are too many
     */
    void put(H holder, Notice notice) throws IOException {
        int address = notice.member().address();
        if (!network.isMember(address)) {
            throw new IOException("the peer claims an address that no member can have");
        }
        if (claims.size() >= MAX_ADDRESSES && !claims.containsKey(address)) {
            throw new IOException("the peer claims too many addresses");
        }
        replace(holder, address, notice);
    }

    /** Withdraws a claim, if there is one. */
    void remove(H holder, int address) {
        replace(holder, address, null);
    }

    /** Keeps a claim, but as unreachable. */
    void suspend(Claim<H> claim) {
        NetworkMember member = claim.member();
        replace(claim.holder(), member.address(), new Notice(Notice.Kind.UNREACHABLE, member));
    }

    private void replace(H holder, int address, @Nullable Notice notice) {
        List<Claim<H>> before = of(address);
        List<Claim<H>> now = new ArrayList<>(before);
        now.removeIf(claim -> claim.holder().equals(holder));
        if (notice != null) {
            now.addFirst(new Claim<>(holder, notice));
        }
        now.sort(Comparator.comparing(claim -> claim.notice().kind()));
        if (now.isEmpty()) {
            claims.remove(address);
        } else {
            claims.put(address, List.copyOf(now));
        }
        List<IpAddress> extra = now.isEmpty() ? List.of() : now.getFirst().member().extra();
        for (IpAddress each : extra) {
            if (network.isExtra(each)) {
                owners.put(each, address);
            }
        }
        if (!before.isEmpty()) {
            for (IpAddress each : before.getFirst().member().extra()) {
                if (!extra.contains(each)) {
                    owners.remove(each, address);
                }
            }
        }
    }

    /** The best claim of the member that has an address of any kind, or null. */
    @Nullable Claim<H> owner(IpAddress address) {
        if (address.isV4() && network.isMember(address.v4())) {
            return best(address.v4());
        }
        return owners.get(address) instanceof Integer member ? best(member) : null;
    }

    /** The claims to an address, the best first. */
    List<Claim<H>> of(int address) {
        return claims.getOrDefault(address, List.of());
    }

    /** The best claim to an address, or null. */
    @Nullable Claim<H> best(int address) {
        List<Claim<H>> all = of(address);
        return all.isEmpty() ? null : all.getFirst();
    }

    /** The best claim to an address among some holders, or null. */
    @Nullable Claim<H> best(int address, Predicate<H> holders) {
        List<Claim<H>> all = of(address);
        for (int i = 0; i < all.size(); i++) {
            if (holders.test(all.get(i).holder())) {
                return all.get(i);
            }
        }
        return null;
    }

    /** Whether a holder claims an address. */
    boolean has(H holder, int address) {
        List<Claim<H>> all = of(address);
        for (int i = 0; i < all.size(); i++) {
            if (all.get(i).holder().equals(holder)) {
                return true;
            }
        }
        return false;
    }

    /** A live view of the claimed addresses. */
    Set<Integer> addresses() {
        return claims.keySet();
    }

    /** A copy of the claims of some holders. */
    List<Claim<H>> heldBy(Predicate<H> holders) {
        List<Claim<H>> found = new ArrayList<>();
        for (List<Claim<H>> all : claims.values()) {
            for (Claim<H> claim : all) {
                if (holders.test(claim.holder())) {
                    found.add(claim);
                }
            }
        }
        return found;
    }

    /** The addresses with a name, in order; unreachable ones only if there are no others. */
    List<Integer> named(String name) {
        List<Integer> reachable = new ArrayList<>();
        List<Integer> unreachable = new ArrayList<>();
        for (List<Claim<H>> all : claims.values()) {
            Claim<H> best = all.getFirst();
            if (best.member().names().contains(name)) {
                (best.isReachable() ? reachable : unreachable).add(best.member().address());
            }
        }
        List<Integer> found = reachable.isEmpty() ? unreachable : reachable;
        found.sort(Integer::compareUnsigned);
        return found;
    }
}
