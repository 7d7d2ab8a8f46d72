package io.queztl.cluster.view;

import io.queztl.api.Node;
import io.queztl.api.VmDefinition;
import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.spec.DiskVolumes;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.ClusterPart;
import io.queztl.cluster.state.ClusterState;
import io.queztl.linux.Log;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.vm.VmFile;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the other members' volumes by asking them. It remembers their last answers, so that a
 * silent member's volume is not mistaken for one that does not exist.
 */
final class VolumeDirectory implements ClusterPart {
    /** The shortest and the longest time between two rounds of questions. */
    private static final Duration SOON = Duration.ofSeconds(5), IDLE = Duration.ofSeconds(30);

    private final Cluster cluster;
    private final Path file;

    // guarded by this
    private Map<String, List<String>> known = Map.of();

    // Only the thread of reconcile uses these.
    private long index = -1;
    private long asked = System.nanoTime() - IDLE.toNanos();
    private final Map<String, Long> twiceSince = new HashMap<>();
    private final Set<String> reported = new HashSet<>();

    /** The content of the file: the names of each member's volumes. */
    public record Known(Map<String, List<String>> nodes) {}

    VolumeDirectory(Cluster cluster) {
        this.cluster = cluster;
        file = MemberFile.folder(cluster.home()).resolve("volumes.json");
        try {
            known = VmFile.read(file, Known.class).nodes();
        } catch (IOException e) {
            if (!(e instanceof NoSuchFileException)) {
                Log.warn(
                        VolumeDirectory.class,
                        "cannot read the list of the other members' volumes",
                        e,
                        "those of silent members are unknown until they answer");
            } else {
                Log.debug(VolumeDirectory.class, "reading the other members' volumes", e);
            }
        }
    }

    /** Whether a name is random, as that of Docker's anonymous volumes, and so is nowhere else. */
    static boolean isRandom(String name) {
        return name.matches("[0-9a-f]{64}");
    }

    private SortedMap<String, List<VolumeInfo>> ask() throws InterruptedException {
        SortedMap<String, List<VolumeInfo>> answers =
                Survey.ask(
                        cluster,
                        Survey.others(cluster),
                        node ->
                                cluster.peers().service(node, Node.class).volumes().list().stream()
                                        .filter(VolumeInfo::holdsData)
                                        .map(volume -> volume.on(node))
                                        .toList());
        remember(answers);
        return answers;
    }

    private synchronized void remember(Map<String, List<VolumeInfo>> answers) {
        Map<String, List<String>> next = new TreeMap<>(known);
        answers.forEach((node, volumes) ->
                next.put(
                        node,
                        volumes.stream()
                                .map(VolumeInfo::name)
                                .filter(name -> !isRandom(name))
                                .toList()));
        next.keySet().retainAll(Survey.others(cluster));
        next.values().removeIf(List::isEmpty);
        if (next.equals(known)) {
            return;
        }
        known = next;
        try {
            VmFile.write(file, new Known(next));
        } catch (IOException e) {
            Log.warn(
                    VolumeDirectory.class,
                    "cannot record the other members' volumes",
                    e,
                    "the next daemon knows only those of members that answer; check"
                            + " the data folder's disk");
        }
    }

    /** See {@link VolumeService#elsewhere}. */
    List<VolumeInfo> all() throws InterruptedException {
        return ask().values().stream()
                .flatMap(List::stream)
                .sorted(Comparator.comparing(VolumeInfo::name))
                .toList();
    }

    static String node(VolumeInfo elsewhere) {
        return Objects.requireNonNull(elsewhere.node());
    }

    /** Finds another member's volume; see {@link VolumeService#locate}. */
    @Nullable VolumeInfo find(String name) throws InterruptedException {
        SortedMap<String, List<VolumeInfo>> answers = ask();
        List<VolumeInfo> found =
                answers.values().stream()
                        .flatMap(List::stream)
                        .filter(volume -> volume.name().equals(name))
                        .toList();
        if (found.size() > 1) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "each of the nodes %s has a volume '%s'; run the command on the node that you mean, or 'queztl volume rename' there."
                            .formatted(
                                    String.join(
                                            ", ",
                                            found.stream().map(VolumeDirectory::node).toList()),
                                    name));
        }
        if (!found.isEmpty()) {
            return found.getFirst();
        }
        for (String node : Survey.others(cluster)) {
            if (!answers.containsKey(node) && mayHave(node, name)) {
                throw new CommandException(
                        ErrorCode.UNAVAILABLE,
                        "volume '%s' is on node '%s', which does not answer; start that node, or create an empty volume here with 'queztl volume create --local %1$s'."
                                .formatted(name, node));
            }
        }
        return null;
    }

    private synchronized boolean mayHave(String node, String name) {
        // A VM may have brought the volume there since the node's last answer.
        return known.getOrDefault(node, List.of()).contains(name)
                || cluster.store().current().vms().values().stream()
                        .anyMatch(vm ->
                                vm.node().equals(node)
                                        && vm.definition().contains(name)
                                        && VmRecords.definition(vm, cluster.home())
                                                instanceof VmDefinition definition
                                        && DiskVolumes.allLocalNames(
                                                        definition.spec(), cluster.home())
                                                .contains(name));
    }

    @Override
    public void reconcile(ClusterState state) throws InterruptedException {
        if (System.nanoTime() - asked < (state.index() == index ? IDLE : SOON).toNanos()) {
            return;
        }
        index = state.index();
        asked = System.nanoTime();
        Set<String> twice = new TreeSet<>();
        List<VolumeInfo> others = all();
        // One may have begun while the other nodes were asked.
        boolean migrating =
                Stream.of(state, cluster.store().current())
                        .flatMap(each -> each.vms().values().stream())
                        .anyMatch(vm -> vm.migration() != null);
        for (VolumeInfo other : others) {
            if (!migrating && cluster.local().volumes().find(other.name()) != null) {
                twice.add(
                        "node '%s' has another volume '%s' than this node; rename one with 'queztl volume rename'."
                                .formatted(other.node(), other.name()));
            }
        }
        twiceSince.keySet().retainAll(twice);
        reported.retainAll(twice);
        for (String line : twice) {
            // After a migration or a failover, the old copy exists for a moment.
            long since = twiceSince.computeIfAbsent(line, _ -> asked);
            if (asked - since >= IDLE.toNanos() && reported.add(line)) {
                cluster.log().accept(line);
            }
        }
    }

    @Override
    public void close() {}
}
