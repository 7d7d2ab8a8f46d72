package io.queztl.cluster.checkpoint;

import io.queztl.cluster.state.CheckpointHolders.Holders;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the holders of one VM's checkpoints, and decides which of them are up to date. A pure
 * function. A holder that should go stays until its successor has a checkpoint.
 */
final class HolderPlan {
    /** How many other nodes keep each VM's checkpoints. */
    static final int COPIES = 2;

    /**
     * A member other than the VM's node.
     *
     * @param failing whether checkpoints have failed there for so long that it should be replaced
     * @param confirmed it has all that the guest had written by then; null if that is not known
     */
    record Candidate(
            String name,
            boolean alive,
            boolean drained,
            boolean failing,
            @Nullable Instant confirmed) {
        boolean isSuitable() {
            return !drained && !failing;
        }
    }

    private HolderPlan() {}

    /**
     * Returns the next holders.
     *
     * @param self the VM's node, which may still have the checkpoint of its previous one
     * @param started stands in for the time of a complete holder that has not confirmed any
     * @param lag how far a complete holder may be behind the best one
     */
    static Holders next(
            String vm,
            String self,
            Holders now,
            List<Candidate> others,
            Instant started,
            Duration lag) {
        List<Candidate> listed = others.stream().filter(c -> now.all().contains(c.name())).toList();
        Instant best =
                listed.stream()
                        .flatMap(c -> Stream.ofNullable(c.confirmed()))
                        .max(Comparator.naturalOrder())
                        .orElse(null);
        Set<String> complete = new HashSet<>();
        for (Candidate each : listed) {
            boolean was = now.complete().contains(each.name());
            Instant confirmed = each.confirmed() == null && was ? started : each.confirmed();
            if (best == null ? was : confirmed != null && !confirmed.plus(lag).isBefore(best)) {
                complete.add(each.name());
            }
        }
        Set<String> chosen = choose(vm, listed, others);
        // Make before break: only as many unsuitable holders as there are copies still to be made.
        long missing =
                Math.max(1, chosen.size()) - chosen.stream().filter(complete::contains).count();
        listed.stream()
                .filter(c -> complete.contains(c.name()) && !chosen.contains(c.name()))
                .sorted(
                        Comparator.comparing((Candidate c) ->
                                        Objects.requireNonNullElse(c.confirmed(), started))
                                .reversed()
                                .thenComparing(Candidate::name))
                .limit(missing)
                .map(Candidate::name)
                .toList()
                .forEach(chosen::add);
        if (best == null && now.complete().contains(self)) {
            chosen.add(self);
            complete.add(self);
        }
        return new Holders(
                chosen.stream().filter(complete::contains).toList(),
                chosen.stream().filter(name -> !complete.contains(name)).toList());
    }

    /** Prefers present holders, then new nodes, and last holders that fail, which may recover. */
    private static Set<String> choose(String vm, List<Candidate> listed, List<Candidate> others) {
        Comparator<Candidate> spread =
                Comparator.comparing((Candidate c) ->
                        UUID.nameUUIDFromBytes((vm + c.name()).getBytes(StandardCharsets.UTF_8)));
        return Stream.of(
                        listed.stream().filter(Candidate::isSuitable),
                        others.stream().filter(c -> c.alive() && c.isSuitable()),
                        listed.stream().filter(c -> !c.drained()),
                        others.stream().filter(c -> c.alive() && !c.drained()))
                .flatMap(tier -> tier.sorted(spread))
                .map(Candidate::name)
                .distinct()
                .limit(COPIES)
                .collect(Collectors.toCollection(HashSet::new));
    }
}
