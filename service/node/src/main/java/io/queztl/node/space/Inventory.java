package io.queztl.node.space;

import io.queztl.api.Node;
import io.queztl.api.VmInfo;
import io.queztl.api.cluster.GroupInfo;
import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.resource.VolumeService;
import io.queztl.api.spec.ImageReference;
import io.queztl.api.spec.Restart;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.DemoNode;
import io.queztl.base.files.Home;
import io.queztl.guests.kernel.KernelStore;
import io.queztl.guests.kernel.OwnKernel;
import io.queztl.guests.oci.ImageStore;
import io.queztl.linux.DurableFiles;
import io.queztl.node.LocalNode;
import io.queztl.node.Nodes;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.pool.Pool;
import io.queztl.store.snapshot.ReadyStore;
import io.queztl.store.snapshot.SnapshotManifest;
import io.queztl.store.snapshot.SnapshotStore;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmRun;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Lists what a node stores, and what of it is needed, as of one moment. */
public final class Inventory {
    private static final String QCOW2 = ".qcow2";

    private final Home home;
    private final Node node;
    private final LocalNode local;
    private final Path data;
    private final Set<Category> pruned;
    private final CacheItems cache;
    private @Nullable List<VmInfo> vms;
    private boolean clusterIsSilent;
    private @Nullable Needs needs;

    /**
     * Creates an inventory, which reads the node's files when it is asked.
     *
     * @param pruned the kinds whose unneeded items are about to be deleted, and so need nothing
     */
    public Inventory(Home home, Set<Category> pruned) {
        this.home = home;
        this.pruned = pruned;
        local = new LocalNode(home);
        node = Nodes.over(local);
        data = DataFolder.of(home);
        cache = new CacheItems(home);
    }

    /** Returns the items of all kinds. */
    public List<Item> all() throws IOException, InterruptedException {
        List<Item> all = new ArrayList<>();
        for (Category category : Category.values()) {
            all.addAll(items(category));
        }
        return all;
    }

    /** Returns the items of a kind. In a cluster, the VMs are those of all nodes. */
    public List<Item> items(Category category) throws IOException, InterruptedException {
        return switch (category) {
            case VMS -> vms().stream().filter(vm -> vm.id() != null).map(this::vm).toList();
            case SNAPSHOTS -> snapshots();
            case VOLUMES -> volumes();
            case DISKS -> disks();
            case KERNELS -> kernels();
            case OWN_IMAGES, IMAGES -> images(category);
            case DEBIAN -> cache.debian(needs());
            case DISTROS -> cache.distros(needs());
            case STOCK -> cache.stock(needs());
            case WARM -> cache.warm();
            case READY -> ready();
            case STEPS -> cache.steps();
            case KERNEL_BUILDS -> cache.kernelBuilds();
            case AOT -> cache.aot();
            case LOGS -> cache.logs(local.runningNames());
            case TEMPORARY -> cache.temporary();
            case CLUSTER -> cluster();
            case OTHER -> other();
        };
    }

    private List<VmInfo> vms() throws IOException {
        if (vms == null) {
            try {
                vms = node.list(true);
            } catch (CommandException e) {
                // A member whose disk is full may have no daemon, and needs this list most.
                if (pruned.contains(Category.VMS) || !MemberFile.exists(home)) {
                    throw e;
                }
                clusterIsSilent = true;
                vms = local.list(true);
            }
        }
        return vms;
    }

    private Item vm(VmInfo vm) {
        StoredVm stored = local.store().find(vm.key());
        return new Item(
                Category.VMS,
                vm.name(),
                stored == null ? List.of() : List.of(stored.folder()),
                kept(vm),
                () -> node.remove(vm.key(), false));
    }

    private static @Nullable String kept(VmInfo vm) {
        if (vm.active() || vm.ended() == null) {
            return vm.state().equals(VmInfo.ENDED) ? "its process was killed" : vm.state();
        }
        if (vm.checkpoint() != null) {
            return "has --ha";
        }
        if (VmRun.HOST_SHUTDOWN.equals(vm.outcome())) {
            return "stopped with its host";
        }
        return Restart.NO.toString().equals(vm.restart()) ? null : "has a restart policy";
    }

    private boolean goes(VmInfo vm) {
        return pruned.contains(Category.VMS) && kept(vm) == null;
    }

    private Needs needs() throws IOException, InterruptedException {
        if (needs == null) {
            Needs found = new Needs(home);
            addVms(found);
            for (Pool.State pool : Pool.list(home)) {
                found.add("a pool", pool.vm(), data);
            }
            addGroups(found);
            addSnapshots(found);
            needs = found;
        }
        return needs;
    }

    private void addGroups(Needs found) throws InterruptedException {
        try {
            for (GroupInfo group : clusterIsSilent ? List.<GroupInfo>of() : node.groups().list()) {
                found.add(
                        "group '%s'".formatted(group.name()),
                        node.groups().definition(group.name()).spec(),
                        data);
            }
        } catch (CommandException e) {
            clusterIsSilent = true;
        }
        if (clusterIsSilent) {
            found.addUnknown("the cluster, which does not answer");
        }
    }

    private void addVms(Needs found) throws IOException {
        if (!pruned.isEmpty()) {
            local.store().requireListable();
        }
        Map<String, VmInfo> others = new HashMap<>();
        for (VmInfo vm : vms()) {
            if (vm.id() == null) {
                found.add(vm, true);
            } else {
                others.put(vm.id(), vm);
            }
        }
        // The folders include those of VMs that are arriving from another node.
        for (StoredVm stored : local.store().folders()) {
            VmInfo vm = others.remove(stored.id());
            if (vm != null && goes(vm)) {
                continue;
            }
            String owner = "VM '%s'".formatted(vm == null ? stored.title() : vm.name());
            try {
                found.add(
                        owner,
                        VmSpecJson.read(stored.description(), home),
                        stored.metadata().folder());
            } catch (CommandException e) {
                found.addUnknown("the damaged " + owner);
            }
        }
        others.values().stream().filter(vm -> !goes(vm)).forEach(vm -> found.add(vm, false));
    }

    private void addSnapshots(Needs found) {
        SnapshotStore store = SnapshotStore.of(home);
        for (String name : store.names()) {
            Path folder = snapshot(name);
            if (!pruned.contains(Category.SNAPSHOTS) || found.ofFile(folder) != null) {
                String owner = "snapshot '%s'".formatted(name);
                try {
                    found.add(owner, SnapshotManifest.read(folder, home).spec(), folder);
                } catch (CommandException e) {
                    found.addUnknown("the damaged " + owner);
                }
            }
        }
    }

    private Path snapshot(String name) {
        return data.resolve("snapshots").resolve(name);
    }

    /** Incremental snapshots and restored VMs have their own links to the files of a snapshot. */
    private List<Item> snapshots() throws IOException {
        SnapshotStore store = SnapshotStore.of(home);
        Needs ofVms = new Needs(home);
        addVms(ofVms);
        return store.names().stream()
                .map(name ->
                        new Item(
                                Category.SNAPSHOTS,
                                name,
                                List.of(snapshot(name)),
                                ofVms.ofFile(snapshot(name)),
                                () -> store.remove(name)))
                .toList();
    }

    private List<Item> ready() {
        ReadyStore store = new ReadyStore(home);
        return store.list().stream()
                .map(each ->
                        new Item(
                                Category.READY,
                                each.key().substring(0, Math.min(12, each.key().length())),
                                List.of(each.folder()),
                                null,
                                () -> store.remove(each.key())))
                .toList();
    }

    private List<Item> volumes() throws IOException, InterruptedException {
        VolumeService volumes = local.volumes();
        List<String> going = vms().stream().filter(this::goes).map(VmInfo::name).toList();
        List<Item> items = new ArrayList<>();
        Map<String, List<String>> users = volumes.usersOfAll();
        for (VolumeInfo volume : volumes.list()) {
            String name = volume.name();
            Path folder = VolumePaths.root(home).resolve(name);
            String kept =
                    volume.damage() != null
                            ? "damaged"
                            : volume.shared() ? "in Ceph" : needs().ofFile(folder);
            if (kept == null
                    && !(users.get(name) instanceof List<String> names
                            && going.containsAll(names))) {
                kept = "in use";
            }
            items.add(
                    new Item(
                            Category.VOLUMES,
                            name,
                            List.of(folder),
                            kept,
                            () -> volumes.remove(name)));
        }
        return items;
    }

    private List<Item> disks() throws IOException, InterruptedException {
        List<Item> items = new ArrayList<>();
        for (Path file : Item.entries(data.resolve("disks"), "[^.].*\\" + QCOW2)) {
            String kept = needs().ofFile(file);
            if (kept == null && !whileLocked(file, false)) {
                kept = "in use";
            }
            String name = Item.nameOf(file);
            items.add(
                    new Item(
                            Category.DISKS,
                            name.substring(0, name.length() - QCOW2.length()),
                            List.of(file),
                            kept,
                            () -> {
                                if (!whileLocked(file, true)) {
                                    throw new CommandException(
                                            ErrorCode.CONFLICT,
                                            "the disk %s is in use.".formatted(file));
                                }
                            }));
        }
        return items;
    }

    /** Takes the lock that a VM holds on its disk; returns false if that is not possible. */
    private static boolean whileLocked(Path disk, boolean delete) throws IOException {
        try (FileChannel channel = FileChannel.open(disk, StandardOpenOption.WRITE)) {
            boolean locked = channel.tryLock() != null;
            if (locked && delete) {
                DurableFiles.delete(disk);
            }
            return locked;
        } catch (OverlappingFileLockException | FileSystemException e) {
            return false;
        }
    }

    private List<Item> kernels() throws IOException, InterruptedException {
        KernelStore store = KernelStore.of(home);
        List<Item> items = new ArrayList<>();
        for (OwnKernel kernel : store.all()) {
            String name = kernel.name();
            String kept =
                    store.chosen().equals(name) ? "the default kernel" : needs().ofKernel(name);
            items.add(
                    new Item(
                            Category.KERNELS,
                            name,
                            List.of(kernel.folder()),
                            kept == null ? needs().ofFile(kernel.folder()) : kept,
                            () -> store.remove(name)));
        }
        return items;
    }

    /** An image with several names is one item, which stays if any of them is needed. */
    private List<Item> images(Category category) throws IOException, InterruptedException {
        ImageStore store = new ImageStore(CacheFolder.of(home), home, _ -> {});
        Map<Path, List<ImageStore.Image>> folders = new LinkedHashMap<>();
        for (ImageStore.Image image : store.list()) {
            if (store.isPulled(ImageReference.parse(image.reference()))
                    == (category == Category.IMAGES)) {
                folders.computeIfAbsent(
                                Objects.requireNonNull(image.disk().getParent()),
                                _ -> new ArrayList<>())
                        .add(image);
            }
        }
        List<Item> items = new ArrayList<>();
        Needs needed = needs();
        folders.forEach((folder, images) -> {
            List<String> names = images.stream().map(ImageStore.Image::reference).toList();
            String kept =
                    Stream.concat(names.stream(), Stream.of(images.getFirst().digest()))
                            .map(needed::ofImage)
                            .filter(Objects::nonNull)
                            .findFirst()
                            .orElseGet(() -> needed.ofFile(folder));
            items.add(
                    new Item(
                            category,
                            String.join(",", names),
                            List.of(folder),
                            kept,
                            () -> names.forEach(name -> store.remove(ImageReference.parse(name)))));
        });
        return items;
    }

    private List<Item> cluster() throws IOException {
        List<Item> items = new ArrayList<>();
        for (Path folder : Item.entries(data, "cluster|content|aside|" + DemoNode.FOLDER)) {
            items.add(
                    Item.fixed(
                            Category.CLUSTER,
                            Item.nameOf(folder),
                            List.of(folder),
                            "managed by 'queztl cluster'"));
        }
        return items;
    }

    /** Both folders as a whole; {@link Usage} leaves out what belongs to other items. */
    private List<Item> other() throws IOException {
        List<Item> items = new ArrayList<>();
        for (Path root : new LinkedHashSet<>(List.of(data, CacheFolder.of(home).root()))) {
            items.add(
                    Item.fixed(
                            Category.OTHER,
                            root.toString(),
                            Item.entries(root, "(?s).*"),
                            "in use"));
        }
        return items;
    }
}
