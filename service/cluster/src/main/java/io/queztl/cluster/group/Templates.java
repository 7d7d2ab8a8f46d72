package io.queztl.cluster.group;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.group.Sighting.Condition;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.network.VmNetworking;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Group;
import io.queztl.cluster.state.GroupMember;
import io.queztl.cluster.state.GroupMember.Phase;
import io.queztl.cluster.state.Member;
import io.queztl.node.LocalNode;
import io.queztl.node.VmRegistry;
import io.queztl.node.VmTemplate;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * This node's templates. For each revision it boots one VM that gets no traffic, saves it once it
 * is healthy, and deletes it. Templates last as long as the daemon. Thread-safe.
 */
final class Templates implements AutoCloseable {
    private static final Duration POLL = Duration.ofMillis(100);

    /** So many nodes without a member keep a template ready, if the group can still grow. */
    private static final int SPARE_NODES = 3;

    private final Cluster cluster;
    private final LocalNode local;
    private final GroupImages images;
    private final ExecutorService threads;
    private final Map<Key, Future<Template>> all = new ConcurrentHashMap<>();
    private final Set<String> booting = ConcurrentHashMap.newKeySet();

    private record Key(String group, String id, long revision) {
        static Key of(Group group, Group.Revision revision) {
            return new Key(group.name(), group.id(), revision.number());
        }

        /** Returns whether new members of the group in a state run this revision. */
        boolean isTargetIn(ClusterState state) {
            return state.groups().named().get(group) instanceof Group now
                    && !now.removing()
                    && equals(of(now, now.target()));
        }

        boolean isIn(ClusterState state) {
            return state.groups().named().get(group) instanceof Group now
                    && (equals(of(now, now.revision()))
                            || now.previous() != null && equals(of(now, now.previous())));
        }
    }

    /**
     * What members of one revision start from.
     *
     * @param saved null if each member boots
     */
    private record Template(VmDefinition vm, @Nullable VmTemplate saved) {
        void delete() {
            if (saved != null) {
                saved.close();
            }
        }
    }

    Templates(Cluster cluster, GroupImages images, ExecutorService threads) {
        this.cluster = cluster;
        this.images = images;
        this.threads = threads;
        local = cluster.local();
    }

    /** Returns whether a VM is that of a template which is being made. */
    boolean isBooting(String id) {
        return booting.contains(id);
    }

    /** Starts a member, after making the template of its revision if there is none. */
    void start(Group group, GroupMember member, VmRegistry registry)
            throws IOException, InterruptedException {
        Key key = Key.of(group, group.target());
        Future<Template> future =
                all.compute(
                        key,
                        (_, known) ->
                                known == null || known.state() == Future.State.FAILED
                                        ? make(group)
                                        : known);
        Template template;
        try {
            template = future.get();
        } catch (ExecutionException e) {
            ErrorCode code =
                    e.getCause() instanceof CommandException known
                            ? known.code()
                            : ErrorCode.HOST_FAILURE;
            throw new CommandException(
                    code, Symptoms.clause(Objects.requireNonNullElse(e.getCause(), e)), e);
        }
        if (!(cluster.store().current().groups().groupOf(member.id()) instanceof Group now)
                || !member.equals(now.status().members().get(member.id()))) {
            return;
        }
        VmDefinition vm = MemberDefinitions.member(template.vm(), group, member);
        if (template.saved() == null) {
            registry.run(vm, _ -> {}, (id, named) -> local.run(named, id, _ -> {}, _ -> {}));
            return;
        }
        try {
            template.saved().fork(group.nameOf(member), vm, registry, _ -> {});
        } catch (CommandException e) {
            // Its files are damaged or gone, so the next member makes a new one.
            if (e.code() == ErrorCode.BAD_IMAGE && all.remove(key, future)) {
                template.delete();
            }
            throw e;
        }
    }

    private Future<Template> make(Group group) {
        return threads.submit(() -> {
            VmDefinition vm = images.obtain(group, group.target());
            return new Template(
                    vm, MemberDefinitions.image(vm).linux().cold() ? null : bootAndSave(group, vm));
        });
    }

    private VmTemplate bootAndSave(Group group, VmDefinition vm)
            throws IOException, InterruptedException {
        String id = VmStore.newId();
        String name = "%s-template-%.6s".formatted(group.name(), id);
        booting.add(id);
        try {
            new VmNetworking(cluster).checkTarget(vm.spec());
            local.run(
                    vm.named(name)
                            .withLabels(Map.of(MemberDefinitions.OWNED_LABEL, id))
                            .withPlacement(PlacementSpec.DEFAULT),
                    id,
                    _ -> {},
                    _ -> {});
            awaitHealth(group, local.store().get(id));
            return VmTemplate.save(local, id);
        } finally {
            try {
                if (local.store().find(id) != null) {
                    local.remove(id, true);
                }
            } finally {
                booting.remove(id);
            }
        }
    }

    private void awaitHealth(Group group, StoredVm vm) throws InterruptedException {
        long begun = System.nanoTime();
        while (true) {
            Sighting seen = Symptoms.of(vm, cluster.home());
            if (seen.condition() == Condition.HEALTHY) {
                return;
            }
            ClusterState state = cluster.store().current();
            if (!Key.of(group, group.target()).isTargetIn(state)
                    || state.member(cluster.self()).drained()) {
                throw new CommandException(ErrorCode.CONFLICT, "its template is no longer needed.");
            }
            int limit = state.groups().get(group.name()).policy().startTimeoutSeconds();
            if (seen.condition() == Condition.FAILED) {
                throw new CommandException(ErrorCode.CONFLICT, seen.detail());
            }
            if (System.nanoTime() - begun > TimeUnit.SECONDS.toNanos(limit)) {
                throw new CommandException(
                        ErrorCode.CONFLICT, "%s within %d s".formatted(seen.detail(), limit));
            }
            Thread.sleep(POLL);
        }
    }

    /** Deletes the templates of past revisions, and makes those that this node may soon need. */
    void reconcile(ClusterState state) {
        all.forEach((key, future) -> {
            if (future.isDone()
                    && !key.isIn(state)
                    && !key.isIn(cluster.store().current())
                    && all.remove(key, future)) {
                delete(future);
            }
        });
        for (Group group : state.groups().named().values()) {
            Key key = Key.of(group, group.target());
            if (!all.containsKey(key) && isLikelyNode(state, group)) {
                var _ = all.computeIfAbsent(key, _ -> make(group));
            }
        }
    }

    /** Only a revision that has proved itself is prepared ahead, and only once. */
    private boolean isLikelyNode(ClusterState state, Group group) {
        List<GroupMember> members = group.members();
        if (group.removing()
                || members.stream()
                        .noneMatch(member ->
                                member.phase() == Phase.SERVING
                                        && member.revision() == group.target().number())) {
            return false;
        }
        Set<String> used =
                members.stream().map(member -> member.nodeIn(state)).collect(Collectors.toSet());
        Map<String, String> labels =
                MemberDefinitions.read(group.target(), cluster.home()).placement().nodeLabels();
        List<String> suitable =
                state.members().values().stream()
                        .filter(node ->
                                !node.drained()
                                        && state.settings()
                                                .labels(node.name())
                                                .entrySet()
                                                .containsAll(labels.entrySet()))
                        .map(Member::name)
                        .sorted(
                                Comparator.comparingInt(
                                                (String node) -> (node + group.id()).hashCode())
                                        .thenComparing(node -> node))
                        .toList();
        return used.contains(cluster.self())
                ? suitable.contains(cluster.self())
                : group.policy().max() > group.status().desired()
                        && suitable.stream()
                                .filter(node -> !used.contains(node))
                                .limit(SPARE_NODES)
                                .anyMatch(cluster.self()::equals);
    }

    private static void delete(Future<Template> future) {
        if (future.state() == Future.State.SUCCESS) {
            future.resultNow().delete();
        }
    }

    @Override
    public void close() {
        all.values().forEach(Templates::delete);
    }
}
