package io.queztl.cluster.checkpoint;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.CheckpointHolders.Holders;
import io.queztl.store.checkpoint.Checkpoint;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import org.jspecify.annotations.Nullable;

/** The {@link CheckpointRecovery} of a member, which asks the holders. */
final class Recovery implements CheckpointRecovery {
    /** How long a failover waits for a silent holder. */
    private static final Duration SILENCE = Duration.ofSeconds(2);

    private final Cluster cluster;

    Recovery(Cluster cluster) {
        this.cluster = cluster;
    }

    /** Returns the message of a failure as a clause. */
    static String reason(Throwable failure) {
        boolean expected = failure instanceof IOException || failure instanceof CommandException;
        return (expected ? String.valueOf(failure.getMessage()) : failure.toString())
                .replaceFirst("\\.$", "");
    }

    @Override
    public Fenced fence(String vm, long epoch) throws InterruptedException {
        Holders holders = cluster.store().latest().checkpoints().of(vm);
        Map<String, Future<CheckpointPeer.@Nullable Held>> calls = new TreeMap<>();
        for (String node : holders.all()) {
            FutureTask<CheckpointPeer.@Nullable Held> call =
                    new FutureTask<>(() ->
                            cluster.peers()
                                    .service(node, CheckpointPeer.class, cluster.scaled(SILENCE))
                                    .fence(vm, epoch));
            Thread.ofPlatform().daemon().name("queztl-fence").start(call);
            calls.put(node, call);
        }
        Map<String, CheckpointPeer.Held> answers = new TreeMap<>();
        List<String> failures = new ArrayList<>();
        // A holder that the heartbeats show as silent is waited for only if no other will do.
        List<String> silent =
                holders.all().stream()
                        .filter(node -> cluster.health().apply(node) == null)
                        .toList();
        for (String node :
                holders.all().stream().sorted(Comparator.comparing(silent::contains)).toList()) {
            if (silent.contains(node)
                    && holders.complete().stream().anyMatch(answers::containsKey)) {
                break;
            }
            try {
                if (Objects.requireNonNull(calls.get(node)).get()
                        instanceof CheckpointPeer.Held held) {
                    answers.put(node, held);
                } else {
                    failures.add("node '%s' has no intact checkpoint".formatted(node));
                }
            } catch (ExecutionException e) {
                failures.add(reason(Objects.requireNonNullElse(e.getCause(), e)));
            }
        }
        if (holders.complete().stream().noneMatch(answers::containsKey)) {
            throw new CommandException(
                    ErrorCode.UNAVAILABLE,
                    holders.complete().isEmpty()
                            ? "the VM has no checkpoint on another node."
                            : "no recent checkpoint of the VM can be reached (%s)."
                                    .formatted(String.join("; ", failures)));
        }
        return choose(answers, holders.complete());
    }

    private static Fenced choose(Map<String, CheckpointPeer.Held> answers, List<String> complete) {
        Checkpoint best =
                answers.values().stream()
                        .map(CheckpointPeer.Held::checkpoint)
                        .max(Checkpoint.ORDER)
                        .orElseThrow();
        List<String> newest = new ArrayList<>();
        List<String> older = new ArrayList<>();
        List<Instant> times = new ArrayList<>();
        answers.forEach((node, held) -> {
            // The descriptions differ if the nodes have other names for a kernel.
            if (held.checkpoint().withSpec(best.spec()).hasSameContent(best)) {
                newest.add(node);
                times.add(held.current());
            } else if (complete.contains(node)) {
                older.add(node);
            }
        });
        boolean data =
                best.parts().stream()
                        .anyMatch(part -> part.target().kind() != Checkpoint.Kind.FILE);
        return new Fenced(newest, older, Collections.max(times), data);
    }

    @Override
    public void restore(String vm, Fenced fenced, String node, long epoch)
            throws IOException, InterruptedException {
        cluster.peers().service(node, CheckpointPeer.class).restore(vm, fenced, epoch);
    }
}
