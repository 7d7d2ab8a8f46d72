package io.queztl.cluster.backup;

import io.queztl.api.Node;
import io.queztl.api.backup.RestoreRequest;
import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.cluster.checkpoint.CheckpointPlan;
import io.queztl.linux.DurableFiles;
import io.queztl.store.backup.ChunkStream;
import io.queztl.store.backup.Manifest;
import io.queztl.store.backup.Repository;
import io.queztl.store.backup.StreamReader;
import io.queztl.store.checkpoint.Checkpoint;
import io.queztl.store.checkpoint.PartFile;
import io.queztl.store.vm.VmFile;
import io.queztl.store.volume.VolumeStore;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The volumes of one restore. One that several of its backups have is restored once, from the
 * backup that is planned first.
 */
public final class VolumeRestore implements AutoCloseable {
    /** In a restored volume's folder; it has an {@link Origin}. */
    private static final String ORIGIN = "restored.json";

    private final Node node;
    private final Home home;
    private final Repository repository;
    private final RestoreRequest request;
    private final Consumer<String> warnings;
    private final VolumeStore store;

    /** The name on this node of each volume of the backups. */
    private final Map<Identity, String> names = new HashMap<>();

    /** Those that are to be created, by that name. */
    private final Map<String, Source> planned = new LinkedHashMap<>();

    private final Map<String, VolumeStore.Draft> drafts = new HashMap<>();
    private final Set<String> published = new HashSet<>();

    /** Warnings about the plan, which become true when it is carried out. */
    private final List<String> remarks = new ArrayList<>();

    /**
     * What tells a volume from all others.
     *
     * @param created null in the backups of earlier versions
     */
    public record Identity(String name, @Nullable Instant created) {}

    /** What a volume was restored from, so that the VMs which shared it can follow one by one. */
    public record Origin(Identity volume, String vm, String backup) {}

    /**
     * A volume in a backup.
     *
     * @param disk null for a folder
     * @param origin null if it must not be shared with later restores
     */
    private record Source(
            String name,
            Map<String, String> labels,
            ChunkStream data,
            Checkpoint.@Nullable Part disk,
            @Nullable Origin origin) {}

    VolumeRestore(
            Node node,
            Home home,
            Repository repository,
            RestoreRequest request,
            Consumer<String> warnings) {
        this.node = node;
        this.home = home;
        this.repository = repository;
        this.request = request;
        this.warnings = warnings;
        store = VolumeStore.of(home);
    }

    private static Source source(Chosen backup, String volume, @Nullable Origin origin)
            throws IOException {
        for (Manifest.Folder folder : backup.vm().folders()) {
            if (folder.name().equals(volume)) {
                return new Source(volume, folder.labels(), folder.data(), null, origin);
            }
        }
        for (Manifest.Part part : backup.vm().parts()) {
            Checkpoint.Target target = part.part().target();
            if (target.kind() == Checkpoint.Kind.VOLUME && target.name().equals(volume)) {
                VmRestore.requireValid(CheckpointPlan.isValid(target, Set.of()));
                return new Source(volume, target.labels(), part.data(), part.part(), origin);
            }
        }
        throw new CommandException(
                ErrorCode.NOT_FOUND,
                "backup '%s' has no volume '%s'; it has %s."
                        .formatted(backup.name(), volume, backup.vm().volumes()));
    }

    private Set<String> taken() {
        Set<String> taken = new HashSet<>(planned.keySet());
        node.volumes().list().forEach(volume -> taken.add(volume.name()));
        node.volumes().elsewhere().forEach(volume -> taken.add(volume.name()));
        return taken;
    }

    /** Plans a volume without its VM, and returns the name that it will have. */
    String planAlone(Chosen backup, String volume) throws IOException {
        Source source = source(backup, volume, null);
        if (request.name() instanceof String name && taken().contains(name)) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "there is a volume '%s' already; choose another name with --name."
                            .formatted(name));
        }
        return add(Objects.requireNonNullElse(request.name(), volume), source, taken());
    }

    /**
     * Plans a volume of a VM, and returns the name that it will have.
     *
     * @param renamed the VM gets another name, so it shares nothing with earlier restores
     * @param container its client would go back to the volume with the original name
     */
    String plan(Chosen backup, String volume, boolean renamed, boolean container)
            throws IOException {
        Identity identity = new Identity(volume, backup.vm().volumesCreated().get(volume));
        Origin origin = renamed ? null : new Origin(identity, backup.vm().name(), backup.name());
        Source source = source(backup, volume, origin);
        String name = names.get(identity);
        if (name == null) {
            name = existing(source);
        }
        Set<String> taken = taken();
        if (container
                && !renamed
                && (name == null ? taken.contains(volume) : !name.equals(volume))) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    ("cannot restore the Docker container '%s': its volume '%s' exists; rename"
                                    + " or delete that first, or add --use-volumes.")
                            .formatted(backup.vm().name(), volume));
        }
        if (name == null) {
            backup.vm().volumes().stream().filter(each -> !each.equals(volume)).forEach(taken::add);
            name = add(volume + Objects.toString(request.suffix(), ""), source, taken);
        }
        names.put(identity, name);
        return name;
    }

    /** Plans an empty volume in place of a folder of the host, and returns the volume's folder. */
    Path planEmpty(Path folder, String suffix) {
        Identity identity = new Identity(folder.toString(), null);
        String name = names.get(identity);
        if (name == null) {
            Path named = VolumePaths.volumeAround(folder) instanceof Path volume ? volume : folder;
            String stem = String.valueOf(named.getFileName()).replaceAll("[^\\w.-]|^[_.-]", "x");
            name =
                    VmRestore.freeName(
                            "volume",
                            "%.30s%.33s".formatted(stem, suffix),
                            taken()::contains,
                            _ -> {});
            planned.put(name, new Source(name, Map.of(), ChunkStream.EMPTY, null, null));
            names.put(identity, name);
        }
        return store.folder(name);
    }

    /** Returns the volume of this node that is used in place of one; null if there is none. */
    private @Nullable String existing(Source source) {
        if (request.useVolumes()
                && node.volumes().locate(source.name()) instanceof VolumeInfo found) {
            if (!(store.find(source.name()) instanceof VolumeInfo here)
                    || here.shared()
                    || (here.disk() == null) != (source.disk() == null)) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "cannot use volume '%s': it is not on this node, or of another kind than the backup's; leave --use-volumes out."
                                .formatted(found.name()));
            }
            return source.name();
        }
        for (VolumeInfo volume : store.list()) {
            if (source.origin() instanceof Origin wanted
                    && origin(volume) instanceof Origin known
                    && known.volume().equals(wanted.volume())
                    && !known.vm().equals(wanted.vm())
                    && !node.volumes().users(volume.name()).isEmpty()) {
                remarks.add(
                        "volume '%s' has been restored from backup '%s', and is shared as it is now; 'queztl backup restore %s --volume %s' gets that of this backup"
                                .formatted(
                                        volume.name(),
                                        known.backup(),
                                        wanted.backup(),
                                        source.name()));
                return volume.name();
            }
        }
        return null;
    }

    private @Nullable Origin origin(VolumeInfo volume) {
        try {
            return VmFile.read(store.folder(volume.name()).resolveSibling(ORIGIN), Origin.class);
        } catch (IOException e) {
            return null; // the backup's volume is restored beside it, with a warning
        }
    }

    private String add(String wanted, Source source, Set<String> taken) throws IOException {
        VolumeStore.checkName(wanted);
        repository.requirePresent(source.data());
        String name = VmRestore.freeName("volume", wanted, taken::contains, remarks::add);
        planned.put(name, source);
        return name;
    }

    /** Returns about how much space the planned volumes take. */
    long bytes() {
        return planned.values().stream().mapToLong(source -> source.data().bytes()).sum();
    }

    /** Reads and checks all data. */
    void stage() throws IOException {
        for (Map.Entry<String, Source> each : planned.entrySet()) {
            stage(each.getKey(), each.getValue());
        }
    }

    private void stage(String name, Source source) throws IOException {
        Checkpoint.Part disk = source.disk();
        VolumeStore.Draft draft =
                store.draft(
                        new VolumeInfo(
                                name,
                                store.folder(name),
                                Instant.now(),
                                name.equals(source.name())
                                        ? source.labels()
                                        : Copies.withoutProject(source.labels()),
                                null,
                                disk == null
                                        ? null
                                        : new VolumeInfo.Disk(VolumePaths.DISK, disk.size()),
                                false,
                                null));
        drafts.put(name, draft);
        Path data = Files.createDirectory(draft.data());
        if (source.data().equals(ChunkStream.EMPTY) && disk == null) {
            return;
        }
        if (disk == null) {
            StreamReader.restoreFolder(repository, source.data(), data);
        } else {
            Path file = data.resolve(VolumePaths.DISK);
            PartFile.write(
                    disk.target(), new StreamReader(repository, source.data(), disk.size()), file);
            DurableFiles.sync(file);
        }
        if (source.origin() instanceof Origin origin) {
            VmFile.write(data.resolveSibling(ORIGIN), origin);
        }
    }

    /** Creates those of some volumes that are staged. */
    void publish(Collection<String> volumes) throws IOException {
        remarks.forEach(warnings);
        remarks.clear();
        for (String name : volumes) {
            if (drafts.get(name) instanceof VolumeStore.Draft draft && published.add(name)) {
                DurableFiles.syncFolder(draft.data());
                try {
                    draft.publish();
                } catch (FileAlreadyExistsException e) {
                    throw VmRestore.takenMeanwhile("volume '" + name + "'", e);
                }
            }
        }
    }

    @Override
    public void close() {
        drafts.values().forEach(VolumeStore.Draft::close);
    }
}
