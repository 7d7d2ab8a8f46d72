package io.queztl.cluster.view;

import io.queztl.api.Node;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.VmChange;
import io.queztl.cluster.state.VmRecord;
import io.queztl.node.Route;
import io.queztl.node.VmPresence;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Finds the node that has a VM: this one, then those that the state names, then all others. The
 * state is only a hint. A VM runs at its target before the migration is committed, and some VMs
 * have no record. No step needs a quorum.
 */
public final class VmLocator implements Route.Locator {
    /** How long a migrating VM may be on neither node. */
    private static final Duration HAND_OVER = Duration.ofSeconds(10);

    private static final Duration PAUSE = Duration.ofMillis(50);
    private static final Pattern ID_PREFIX = Pattern.compile("[0-9a-f]{4,64}");

    private final Cluster cluster;

    /** Creates a locator for a member. */
    public VmLocator(Cluster cluster) {
        this.cluster = cluster;
    }

    /**
     * Returns the name of a VM's node.
     *
     * @param vm a name, an id, or a prefix of an id
     * @throws CommandException if there is no such VM, or its node is silent
     */
    public String nodeOf(String vm) throws InterruptedException {
        Route route = find(vm);
        if (route == null) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "there is no VM '%s'; 'queztl ps -a' lists the VMs.".formatted(vm));
        }
        return Objects.requireNonNull(route.member());
    }

    @Override
    public Route locate(String vm) throws InterruptedException {
        Route route = find(vm);
        return route == null ? route(cluster.self(), null) : route;
    }

    private @Nullable Route find(String vm) throws InterruptedException {
        long end = System.nanoTime() + cluster.scaled(HAND_OVER).toNanos();
        while (true) {
            VmPresence here = cluster.local().presence(vm);
            if (here != null && !here.leaving()) {
                return route(cluster.self(), here.id());
            }
            VmRecord record = record(cluster.store().current(), vm);
            Map<String, Optional<VmPresence>> answers = new TreeMap<>();
            answers.put(cluster.self(), Optional.ofNullable(here));
            List<String> likely = nodesOf(record);
            ask(likely, vm, answers);
            Route route = best(answers, vm);
            if (route == null) {
                List<String> rest = new ArrayList<>(Survey.others(cluster));
                rest.removeAll(likely);
                ask(rest, vm, answers);
                route = best(answers, vm);
            }
            if (route != null || record == null) {
                return route;
            }
            if (cluster.store().current().failovers().explain(record) instanceof String progress) {
                throw new CommandException(
                        ErrorCode.UNAVAILABLE,
                        "cannot reach VM '%s': it is %s.".formatted(record.name(), progress));
            }
            for (String node : likely) {
                if (!answers.containsKey(node)) {
                    throw silent(record.name(), node);
                }
            }
            boolean moving =
                    record.migration() != null
                            || !record.equals(cluster.store().current().vms().get(record.id()));
            if (!moving || System.nanoTime() - end > 0) {
                return null;
            }
            Thread.sleep(PAUSE);
        }
    }

    private static List<String> nodesOf(@Nullable VmRecord record) {
        if (record == null) {
            return List.of();
        }
        return record.migration() == null
                ? List.of(record.node())
                : List.of(record.node(), record.migration().target());
    }

    private void ask(Collection<String> nodes, String vm, Map<String, Optional<VmPresence>> answers)
            throws InterruptedException {
        List<String> remote = nodes.stream().filter(node -> !answers.containsKey(node)).toList();
        answers.putAll(Survey.ask(cluster, remote, node -> Optional.ofNullable(probe(node, vm))));
    }

    /** Prefers a node that the VM has arrived at to one that it is leaving. */
    private @Nullable Route best(Map<String, Optional<VmPresence>> answers, String vm) {
        Map<String, VmPresence> found = new TreeMap<>();
        answers.forEach((node, answer) -> answer.ifPresent(each -> found.put(node, each)));
        if (found.values().stream().anyMatch(each -> !each.leaving())) {
            found.values().removeIf(VmPresence::leaving);
        }
        if (found.size() > 1 && !isOneVm(found.values())) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "'%s' names a VM on each of the nodes %s; give its id, or run the command on its node."
                            .formatted(vm, String.join(", ", found.keySet())));
        }
        return found.entrySet().stream()
                .findFirst()
                .map(each -> route(each.getKey(), each.getValue().id()))
                .orElse(null);
    }

    private static boolean isOneVm(Collection<VmPresence> all) {
        String id = all.iterator().next().id();
        return id != null && all.stream().allMatch(each -> id.equals(each.id()));
    }

    private @Nullable VmPresence probe(String node, String vm) {
        return node.equals(cluster.self())
                ? cluster.local().presence(vm)
                : cluster.peers()
                        .service(node, VmOwner.class, Survey.limit(cluster, node))
                        .presence(vm);
    }

    private Route route(String node, @Nullable String id) {
        return new Route(node(cluster, node), node, id, vm -> probe(node, vm));
    }

    /** Returns the node that serves a member's own VMs. */
    static Node node(Cluster cluster, String member) {
        return member.equals(cluster.self())
                ? cluster.local()
                : cluster.peers().service(member, Node.class);
    }

    /** Returns the record for a name, an id or an unambiguous prefix of an id; else null. */
    static @Nullable VmRecord record(ClusterState state, String vm) {
        VmRecord exact =
                state.vms().containsKey(vm) ? state.vms().get(vm) : VmChange.named(state, vm);
        if (exact != null || !ID_PREFIX.matcher(vm).matches()) {
            return exact;
        }
        List<VmRecord> found =
                state.vms().values().stream().filter(each -> each.id().startsWith(vm)).toList();
        if (found.size() > 1) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "%d VMs have ids that start with '%s'; give more of the id."
                            .formatted(found.size(), vm));
        }
        return found.isEmpty() ? null : found.getFirst();
    }

    private static CommandException silent(String vm, String node) {
        return new CommandException(
                ErrorCode.UNAVAILABLE,
                "cannot reach VM '%s': its node '%s' does not answer; see 'queztl cluster status'."
                        .formatted(vm, node));
    }
}
