package io.queztl.node;

import io.queztl.api.ForkOptions;
import io.queztl.api.RestoreOptions;
import io.queztl.api.SnapshotDetails;
import io.queztl.api.SnapshotInfo;
import io.queztl.api.SnapshotService;
import io.queztl.api.control.Operation;
import io.queztl.base.CommandException;
import io.queztl.store.snapshot.SnapshotManifest;
import io.queztl.store.snapshot.SnapshotStore;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The snapshots of a {@link LocalNode}. */
final class LocalSnapshots implements SnapshotService {
    private final LocalNode node;
    private final VmRegistry registry;
    private final Forker forker;

    LocalSnapshots(LocalNode node, Set<String> forkNames, VmRegistry registry) {
        this.registry = registry;
        this.node = node;
        forker = new Forker(node, forkNames, registry);
    }

    private SnapshotStore store() {
        return SnapshotStore.of(node.home());
    }

    @Override
    public Operation.Taken take(String vm, @Nullable String name, boolean full) {
        if (name != null) {
            SnapshotStore.checkName(name);
        }
        SnapshotStore.of(node.home()).clean();
        return node.call(vm, new Operation.Snapshot(name, full));
    }

    private record Entry(String name, SnapshotManifest manifest, int files) {}

    @Override
    public List<SnapshotInfo> list() {
        SnapshotStore store = store();
        List<SnapshotInfo> all = new ArrayList<>();
        List<Entry> usable = new ArrayList<>();
        for (String name : store.names()) {
            try {
                SnapshotManifest manifest =
                        SnapshotManifest.readComplete(store.folder(name), node.home());
                usable.add(new Entry(name, manifest, store.sizes(name).size()));
            } catch (CommandException e) {
                if (store.has(name)) { // else it has just been deleted
                    long bytes = store.bytes(name);
                    all.add(
                            new SnapshotInfo(
                                    name,
                                    "",
                                    Instant.EPOCH,
                                    0,
                                    bytes,
                                    0,
                                    null,
                                    e.getMessage(),
                                    null,
                                    null));
                }
            }
        }
        // A shared file counts for the oldest snapshot. Within one second, that has fewer files.
        usable.sort(
                Comparator.comparing((Entry entry) -> entry.manifest().taken())
                        .thenComparingInt(Entry::files));
        Map<String, String> parents = store.parents();
        Set<Object> counted = new HashSet<>();
        List<StoredVm> vms = usable.isEmpty() ? List.of() : node.store().unsorted();
        for (Entry entry : usable) {
            StoredVm vm = vmOf(entry.manifest(), vms);
            String id = vm == null ? entry.manifest().vmId() : vm.id();
            all.add(
                    new SnapshotInfo(
                            entry.name(),
                            vm == null ? entry.manifest().vm() : vm.title(),
                            entry.manifest().taken(),
                            entry.manifest().spec().memoryBytes(),
                            store.bytes(entry.name()),
                            store.bytes(entry.name(), counted),
                            parents.get(entry.name()),
                            null,
                            null,
                            "".equals(id) ? null : id));
        }
        all.sort(Comparator.comparing(SnapshotInfo::name));
        return all;
    }

    private static @Nullable StoredVm vmOf(SnapshotManifest manifest, List<StoredVm> vms) {
        return vms.stream().filter(manifest::isOf).findAny().orElse(null);
    }

    @Override
    public SnapshotDetails inspect(String snapshot) {
        SnapshotStore store = store();
        SnapshotManifest manifest = SnapshotManifest.read(store.folder(snapshot), node.home());
        return new SnapshotDetails(
                snapshot,
                vmOf(manifest, node.store().unsorted()) instanceof StoredVm vm
                        ? vm.title()
                        : manifest.vm(),
                manifest.taken(),
                manifest.queztl(),
                manifest.piped(),
                manifest.spec(),
                store.parents().get(snapshot),
                store.sizes(snapshot));
    }

    @Override
    public void remove(String snapshot) {
        store().remove(snapshot);
    }

    @Override
    public String restore(String snapshot, RestoreOptions options, Consumer<String> progress)
            throws IOException, InterruptedException {
        return new Cloner(node, registry).restore(store().folder(snapshot), options, progress);
    }

    @Override
    public List<String> fork(
            String vm, ForkOptions options, Consumer<String> progress, Consumer<String> started)
            throws IOException, InterruptedException {
        return forker.fork(vm, options, progress, started);
    }

    @Override
    public String rollback(
            String snapshot, String vm, Consumer<String> progress, @Nullable Boolean fromOtherVm)
            throws IOException, InterruptedException {
        return new Rollback(node, store().folder(snapshot), vm)
                .run(Boolean.TRUE.equals(fromOtherVm), progress);
    }
}
