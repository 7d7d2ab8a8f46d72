package io.queztl.node.link.balancer;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The members of a group, and the choice among them. Guarded by the balancer's lock. */
final class Backends {
    private final List<Backend> all = new ArrayList<>();
    private int turn;

    void add(Backend backend) {
        all.add(backend);
    }

    void remove(Backend backend) {
        all.remove(backend);
    }

    /** Whether a member besides some is in service, reachable or not. */
    boolean hasOtherThan(Collection<Backend> tried) {
        return all.stream().anyMatch(backend -> backend.serving && !tried.contains(backend));
    }

    /**
     * Chooses the reachable member in service that has the fewest connections; equal ones take
     * turns. Members that are being avoided come last.
     *
     * @return null if there is none besides those that were tried
     */
    @Nullable Backend choose(Collection<Backend> tried, long now) {
        Backend best = null;
        long least = Long.MAX_VALUE;
        int first = turn;
        for (int i = 1; i <= all.size(); i++) {
            int index = (first + i) % all.size();
            Backend each = all.get(index);
            long load = each.open + (each.avoidedUntil - now > 0 ? 1L << 32 : 0);
            if (load < least
                    && each.serving
                    && each.hasRoom()
                    && !tried.contains(each)
                    && each.route.isReachable()) {
                best = each;
                least = load;
                turn = index;
            }
        }
        return best;
    }
}
