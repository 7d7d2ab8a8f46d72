package io.queztl.cluster.backup;

import io.queztl.api.Node;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmInfo;
import io.queztl.api.backup.RestoreRequest;
import io.queztl.api.resource.NetworkRequest;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.api.spec.PublishedPorts;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.cluster.checkpoint.CheckpointPlan;
import io.queztl.cluster.content.ContentReceiver;
import io.queztl.cluster.content.FileNames;
import io.queztl.cluster.content.GuestPart;
import io.queztl.cluster.migration.FolderSurvey;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.NetworkChange;
import io.queztl.cluster.state.VmRecord;
import io.queztl.guests.identity.StoredIdentity;
import io.queztl.guests.oci.RootDisk;
import io.queztl.images.disk.ImageFormat;
import io.queztl.linux.DataMap;
import io.queztl.linux.DurableFiles;
import io.queztl.node.VmRegistry;
import io.queztl.store.backup.ChunkStream;
import io.queztl.store.backup.DamagedBackupException;
import io.queztl.store.backup.Manifest;
import io.queztl.store.backup.Repository;
import io.queztl.store.backup.StreamReader;
import io.queztl.store.checkpoint.Checkpoint;
import io.queztl.store.checkpoint.PartFile;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.network.Reservation;
import io.queztl.store.vm.LogMarks;
import io.queztl.store.vm.OutputLog;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmMetadata;
import io.queztl.store.vm.VmStore;
import io.queztl.vmm.config.Membership;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** One VM of a {@link Restore}: it is planned, staged in a work folder, and then published. */
final class VmRestore implements AutoCloseable {
    private final Node node;
    private final Home home;
    private final Repository repository;
    private final Chosen chosen;
    private final Manifest.Vm backup;
    private final Consumer<String> warnings;
    private JsonEdit spec;
    private final VmStore vms;
    private final String name;
    private final @Nullable String suffix;
    private final boolean hostAccess;
    private final List<NetworkRequest> networks;

    /** Whether it must be able to run beside its original; see {@link Copies}. */
    private final boolean copy;

    /** The names of its volumes on this node, by those in the backup. */
    private final Map<String, String> volumes = new TreeMap<>();

    /** The new ids of the VMs of its restore, by their former ones. */
    private final Map<String, String> ids = new HashMap<>();

    /** Set by the plan of a copy. */
    private @Nullable Copies copies;

    /** The networks that its original is in. */
    private List<Membership> joined = List.of();

    private final Path work;
    private final StoredVm staged;

    /** Where the disk of {@code --persist} goes. */
    private @Nullable Path persistent;

    VmRestore(
            Node node,
            Home home,
            Repository repository,
            Chosen chosen,
            RestoreRequest request,
            Consumer<String> warnings)
            throws IOException {
        this.node = node;
        this.home = home;
        this.repository = repository;
        this.chosen = chosen;
        this.warnings = warnings;
        backup = chosen.vm();
        suffix = request.suffix();
        name =
                Objects.requireNonNullElse(
                        request.name(), chosen.vmName() + Objects.toString(suffix, ""));
        hostAccess = request.hostAccess();
        copy =
                suffix != null
                        || (!name.equals(backup.name())
                                && (exists(node, backup.name())
                                        || node.find(chosen.manifest().id()) != null));
        networks = Configuration.decode(chosen.manifest().configuration(), home).networks();
        spec = new JsonEdit(backup.spec());
        vms = VmStore.of(home);
        work = vms.workFolder();
        staged = new StoredVm(VmStore.newId(), null, work);
    }

    /** Returns the id that the VM will have. */
    String id() {
        return staged.id();
    }

    String name() {
        return name;
    }

    Restored result() {
        return new Restored(name, id(), chosen, copy);
    }

    private static boolean exists(Node node, String vm) {
        return node.find(vm) instanceof VmInfo other && other.name().equals(vm);
    }

    private void requireFreeName() {
        VmStore.checkName(name);
        if (exists(node, name)) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "there is a VM '%s' already; choose another name with --name or --suffix."
                            .formatted(name));
        }
    }

    static VmSpec read(JsonEdit spec, Home home) {
        return VmSpecJson.read(spec.members(), "the description in the backup", home);
    }

    /**
     * Refuses what can be refused without reading data; returns about how many bytes it needs.
     *
     * @param all the new ids of the VMs of its restore, by their former ones
     */
    long plan(VolumeRestore restore, Map<String, String> all) throws IOException {
        ids.putAll(all);
        requireFreeName();
        List<ChunkStream> needed = new ArrayList<>();
        for (Map.Entry<String, Manifest.Fixed> file : backup.contents().entrySet()) {
            requireValid(FolderSurvey.isCopied(file.getKey()));
            needed.add(file.getValue().data());
        }
        boolean container = false;
        for (Manifest.Part part : backup.parts()) {
            Checkpoint.Target target = part.part().target();
            requireValid(CheckpointPlan.isValid(target, backup.contents().keySet()));
            if (target.kind() != Checkpoint.Kind.VOLUME && !isLog(target)) {
                container |= target.name().equals(StoredVm.CONTAINER);
                needed.add(part.data());
            }
        }
        for (ChunkStream data : needed) {
            repository.requirePresent(data);
        }
        for (String volume : backup.volumes()) {
            volumes.put(
                    volume, restore.plan(chosen, volume, !name.equals(backup.name()), container));
        }
        spec.edit(this::renamedVolume, "devices", "volume");
        Set<String> outside = Links.follow(spec, ids);
        joined = read(spec, home).networks();
        if (copy) {
            planCopy(restore, outside);
        }
        if (!hostAccess) {
            refuse(access().of(read(spec, home)));
        }
        return needed.stream().mapToLong(ChunkStream::bytes).sum();
    }

    private void planCopy(VolumeRestore restore, Set<String> outsideLinks) throws IOException {
        String ending = Objects.requireNonNullElse(suffix, "-" + name);
        Copies own = new Copies(name, backup.name(), ending, ids.values());
        outsideLinks.forEach(alias -> own.lacks("has no link to '%s'".formatted(alias)));
        VmSpec copied =
                own.of(
                        read(spec, home),
                        access()::isVolume,
                        folder -> {
                            Path empty = restore.planEmpty(folder, ending);
                            volumes.put(
                                    folder.toString(),
                                    Objects.requireNonNull(VolumePaths.nameAround(empty)));
                            return empty;
                        });
        spec = new JsonEdit(VmSpecJson.write(copied, home));
        copies = own;
    }

    private HostAccess access() {
        return new HostAccess(home, List.copyOf(volumes.values()), ids.values());
    }

    private void refuse(@Nullable String need) {
        if (need != null) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cannot restore backup '%s': its VM would get %s on this host; use --host-access to allow that."
                            .formatted(chosen.name(), need.replaceAll("\\p{Cc}", "?")));
        }
    }

    private Object renamedVolume(Object volume) {
        return volumes.get(volume.toString()) instanceof String other ? other : volume;
    }

    /** Returns a cluster's state as if the VM had its fixed ports and addresses; or refuses. */
    ClusterState reserve(ClusterState state, String self) {
        VmSpec wanted = read(spec, home);
        List<NetworkChange.Address> addresses =
                wanted.networks().stream()
                        .filter(each -> each.address() != null)
                        .filter(each -> state.networks().named().containsKey(each.network()))
                        .map(each -> new NetworkChange.Address(each.network(), each.address()))
                        .toList();
        List<Reservation.Port> ports =
                PublishedPorts.of(wanted.devices()).stream()
                        .filter(port -> port.host().getPort() != 0)
                        .map(port -> Reservation.Port.of(port, self))
                        .toList();
        return new NetworkChange.ReserveNetworking(id(), addresses, ports)
                .apply(state.withVm(id(), new VmRecord(id(), name, self, 0, 0, 0, "", null)));
    }

    /**
     * Reads and checks all data, except that of volumes.
     *
     * @param all the VMs of its restore
     */
    void stage(List<VmRestore> all) throws IOException {
        write(repository, backup.contents(), work);
        for (Manifest.Part part : backup.parts()) {
            if (part.part().target().kind() != Checkpoint.Kind.VOLUME) {
                write(part);
            }
        }
        for (Manifest.Supply supply : backup.supplies()) {
            install(supply);
        }
        if (copy) {
            new StoredIdentity(home, staged).makeCopy();
        }
        Path root = work.resolve(BackupPlan.SHARED_ROOT);
        if (Files.exists(root)) {
            RootDisk.ofVm(root, ImageFormat.RAW, work);
            Files.delete(root);
            warnings.accept("the VM's disks were in Ceph, and are restored as local disks");
        }
        if (read(spec, home).guest().persistentDisk() instanceof String disk
                && Files.exists(work.resolve(FolderSurvey.PERSISTENT_DISK))) {
            Predicate<Path> taken =
                    file ->
                            Files.exists(file)
                                    || all.stream().anyMatch(vm -> file.equals(vm.persistent));
            String free =
                    freeName(
                            "persistent disk",
                            disk,
                            each -> taken.test(RootDisk.persistentFile(each, home)),
                            warnings);
            spec.rename(disk, free, "guest", "persist");
            persistent = RootDisk.persistentFile(free, home);
        }
        if (!MemberFile.exists(home) && !StoredDefinition.placement(staged).isDefault()) {
            StoredDefinition.placement(staged, PlacementSpec.DEFAULT);
            warnings.accept(
                    "this node is in no cluster, so the VM loses --ha and its rules of placement");
        }
        if (!hostAccess) {
            refuse(access().ofDisks(read(spec, home), work));
        }
        if (Files.exists(work.resolve(StoredVm.CONTAINER))) {
            editContainer(work.resolve(StoredVm.CONTAINER));
        }
    }

    /** Makes the request of a Docker client agree with the VM's description. */
    private void editContainer(Path file) throws IOException {
        JsonEdit container = new JsonEdit(Files.readString(file));
        if (copies != null) {
            volumes.putAll(copies.standIns(container));
        }
        container.edit(this::renamedVolume, "Mounts", "Source");
        container.edit(this::renamedVolume, "HostConfig", "Mounts", "Source");
        container.edit(
                bind -> {
                    String[] parts = bind.toString().split(":", 2);
                    return parts.length < 2 ? bind : renamedVolume(parts[0]) + ":" + parts[1];
                },
                "HostConfig",
                "Binds");
        ids.forEach((old, id) ->
                container.rename(
                        "container:" + old, "container:" + id, "HostConfig", "NetworkMode"));
        if (copies != null) {
            copies.edit(container, joined);
        }
        DurableFiles.write(file, Json.write(container.members()) + "\n");
    }

    static void requireValid(boolean valid) throws IOException {
        if (!valid) {
            throw new DamagedBackupException("it has a file with an invalid name or kind");
        }
    }

    /** Restores unchanging files into a folder. */
    static void write(Repository repository, Map<String, Manifest.Fixed> files, Path folder)
            throws IOException {
        for (Map.Entry<String, Manifest.Fixed> each : files.entrySet()) {
            requireValid(FileNames.isPlain(each.getKey()));
            Manifest.Fixed fixed = each.getValue();
            Path file = withParents(folder.resolve(each.getKey()));
            DataMap written =
                    PartFile.write(
                            new Checkpoint.Target(
                                    Checkpoint.Kind.FILE,
                                    each.getKey(),
                                    ImageFormat.RAW,
                                    null,
                                    Map.of()),
                            new StreamReader(repository, fixed.data(), fixed.size()),
                            file);
            if (fixed.executable()) {
                Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwx------"));
            }
            Files.setLastModifiedTime(
                    file, FileTime.from(fixed.content().modifiedNanos(), TimeUnit.NANOSECONDS));
            written.store(file);
        }
    }

    private boolean isLog(Checkpoint.Target target) {
        return target.kind() == Checkpoint.Kind.FILE
                && List.of(staged.log(), LogMarks.file(staged.log()), OutputLog.file(staged))
                        .contains(work.resolve(target.name()));
    }

    private void write(Manifest.Part part) throws IOException {
        Checkpoint.Target target = part.part().target();
        Path file = withParents(work.resolve(target.name()));
        try {
            PartFile.write(
                    target, new StreamReader(repository, part.data(), part.part().size()), file);
        } catch (DamagedBackupException e) {
            if (!isLog(target)) {
                throw e;
            }
            Files.write(file, new byte[0]);
            warnings.accept(
                    "'%s' is restored without its %s: %s"
                            .formatted(name, target.name(), e.getMessage()));
        }
        DurableFiles.sync(file);
    }

    private static Path withParents(Path file) throws IOException {
        DataFolder.createPrivate(Objects.requireNonNull(file.getParent()));
        return file;
    }

    static String freeName(
            String kind, String name, Predicate<String> taken, Consumer<String> warnings) {
        String free = name;
        for (int i = 1; taken.test(free); i++) {
            free = "%.48s-restored-%d".formatted(name, i);
        }
        if (!free.equals(name)) {
            warnings.accept(
                    "%s '%s' exists, so that of the backup is restored as '%s'"
                            .formatted(kind, name, free));
        }
        return free;
    }

    static CommandException takenMeanwhile(String what, IOException cause) {
        return new CommandException(
                ErrorCode.CONFLICT,
                "another command has created %s during this restore; repeat the restore."
                        .formatted(what),
                cause);
    }

    private void install(Manifest.Supply supply) throws IOException {
        requireValid(
                Stream.of(GuestPart.Kind.values())
                        .anyMatch(kind -> kind.name().equals(supply.kind())));
        GuestPart part =
                new GuestPart(
                        GuestPart.Kind.valueOf(supply.kind()), supply.name(), supply.digest());
        ContentReceiver receiver = new ContentReceiver(home);
        String local =
                receiver.find(part) instanceof String known
                        ? known
                        : receiver.adopt(part, folder -> write(repository, supply.files(), folder));
        switch (part.kind()) {
            case OWN_KERNEL -> spec.rename(part.name(), local, "guest", "linux", "kernel");
            case OWN_IMAGE, PULLED_IMAGE -> spec.rename(part.name(), local, "guest", "image");
            case STOCK_KERNEL, FIRMWARE -> {}
        }
    }

    /** Makes what is staged a VM, and returns its name. */
    String publish(VmRegistry registry, VolumeRestore restore, Consumer<String> progress)
            throws IOException, InterruptedException {
        requireFreeName();
        Configuration.of(copies == null ? networks : copies.networks(joined, networks))
                .apply(node, progress)
                .forEach(warnings);
        if (copies != null) {
            copies.remarks().forEach(warnings);
        }
        VmMetadata saved = backup.metadata();
        VmMetadata metadata =
                new VmMetadata(
                        saved.created(),
                        vms.path(id()),
                        saved.restart(),
                        false,
                        copy ? Copies.withoutProject(saved.labels()) : saved.labels(),
                        saved.health());
        String description = VmSpecJson.write(read(spec, home), home);
        StoredDefinition.write(staged, metadata, description);
        VmDefinition definition = StoredDefinition.read(staged, home).named(name);
        return registry.run(definition, progress, (_, _) -> create(restore, metadata, description));
    }

    /** The VM comes last: it must never start without its data. */
    private String create(VolumeRestore restore, VmMetadata metadata, String description)
            throws IOException {
        restore.publish(volumes.values());
        if (persistent != null) {
            try {
                DurableFiles.move(
                        work.resolve(FolderSurvey.PERSISTENT_DISK), withParents(persistent));
            } catch (FileAlreadyExistsException e) {
                throw takenMeanwhile("the disk " + persistent, e);
            }
            DurableFiles.sync(persistent); // a move to another file system copies
        }
        StoredVm vm =
                vms.create(
                        id(),
                        metadata,
                        description,
                        draft -> {
                            for (String file : Objects.requireNonNull(work.toFile().list())) {
                                Files.move(
                                        work.resolve(file),
                                        draft.folder().resolve(file),
                                        StandardCopyOption.ATOMIC_MOVE);
                            }
                        });
        try {
            return vms.name(vm, name).title();
        } catch (CommandException e) {
            vms.remove(vm);
            throw e;
        }
    }

    @Override
    public void close() {
        FileTrees.deleteQuietly(work);
    }
}
