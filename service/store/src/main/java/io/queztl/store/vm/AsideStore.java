package io.queztl.store.vm;

import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.spec.DiskVolumes;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.files.WorkFolder;
import io.queztl.linux.DurableFiles;
import io.queztl.store.volume.VolumeStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The outdated copies of VMs that belong to another node now. Such a copy may hold writes that the
 * VM has lost, so only a user deletes it ({@code docs/formats/failover.md}).
 */
public final class AsideStore {
    private static final String RECORD = "aside.json";
    static final String VM = "vm";
    static final String VOLUMES = "volumes";
    private static final Pattern ID = Pattern.compile("[0-9a-f]{12}-[0-9]{1,9}");

    private final Home home;
    private final Path root;

    /**
     * The content of {@link #RECORD}.
     *
     * @param vm the VM's id
     * @param reason a clause
     */
    public record Origin(String vm, String name, long epoch, Instant time, String reason) {}

    /**
     * One copy.
     *
     * @param origin null if its record is damaged
     */
    public record Copy(String id, Path folder, @Nullable Origin origin) {
        /** Returns the line for the daemon's log. */
        public String notice() {
            return "the copy of VM '%s' on this node is set aside as %s, because %s; see 'queztl cluster aside --help'."
                    .formatted(
                            origin == null ? id : origin.name(),
                            id,
                            origin == null ? "it is outdated" : origin.reason());
        }

        /** Returns the folders of its volumes. */
        List<Path> volumes() throws IOException {
            return children(folder.resolve(VOLUMES)).stream().filter(Files::isDirectory).toList();
        }

        /** Returns its disk images, and the folders of its other volumes. */
        public List<Path> disks() throws IOException {
            List<Path> disks = new ArrayList<>();
            Path vm = folder.resolve(VM);
            for (Path parent : List.of(vm.resolve("restored"), vm)) {
                children(parent).stream()
                        .filter(file -> file.toString().endsWith(".qcow2"))
                        .forEach(disks::add);
            }
            disks.addAll(children(vm.resolve("attached")));
            for (Path volume : volumes()) {
                Path data = volume.resolve(VolumePaths.DATA);
                disks.add(
                        Files.exists(data.resolve(VolumePaths.DISK))
                                ? data.resolve(VolumePaths.DISK)
                                : data);
            }
            return disks;
        }
    }

    private AsideStore(Home home) {
        this.home = home;
        root = DataFolder.of(home).resolve("aside");
    }

    /** Returns the store of a node. */
    public static AsideStore of(Home home) {
        return new AsideStore(home);
    }

    /**
     * Moves a VM's folder here, with its local disk volumes. The folder moves last, so a call that
     * was interrupted can be repeated.
     *
     * @param volumes further volumes that belong to this copy
     * @throws CommandException if a process has the VM
     */
    public Copy put(StoredVm vm, String reason, List<String> volumes) throws IOException {
        try (VmLock _ = VmLock.takeAnywhere(vm)) {
            Path folder = freeFolder(vm.id());
            Origin origin =
                    new Origin(vm.id(), vm.title(), vm.place().epoch(), Instant.now(), reason);
            VmFile.write(folder.resolve(RECORD), origin);
            moveVolumes(vm, volumes, folder);
            Map<String, Object> attributes = VmJournal.attributes(vm);
            VmStore store = VmStore.of(vm);
            DurableFiles.move(vm.folder(), folder.resolve(VM));
            store.deleteNames(vm);
            store.journal().note("set-aside", vm, null, attributes);
            return new Copy(String.valueOf(folder.getFileName()), folder, origin);
        }
    }

    /** Adds the files of a copy that is being created. */
    @FunctionalInterface
    public interface Filling {
        /** Adds them; {@code volumes} is a store for the copy's own volumes. */
        void fill(StoredVm draft, VolumeStore volumes) throws IOException;
    }

    /** Creates a copy from something other than a folder, in one step. */
    public Copy create(Origin origin, VmMetadata metadata, String description, Filling filling)
            throws IOException {
        Path work = WorkFolder.make(DataFolder.createPrivate(root), ".new-");
        try {
            Path part = Files.createDirectory(work.resolve("copy"));
            StoredVm draft =
                    new StoredVm(
                            origin.vm(), origin.name(), Files.createDirectory(part.resolve(VM)));
            VmFile.write(part.resolve(RECORD), origin);
            VmFile.write(draft.folder().resolve(StoredVm.METADATA), metadata);
            DurableFiles.write(draft.description(), description + "\n");
            filling.fill(draft, VolumeStore.at(part.resolve(VOLUMES)));
            for (int i = 1; ; i++) {
                Path folder = root.resolve(origin.vm().substring(0, 12) + "-" + i);
                if (!Files.exists(folder)) {
                    DurableFiles.publish(part, folder);
                    VmStore.of(home)
                            .journal()
                            .note(
                                    "set-aside",
                                    new StoredVm(origin.vm(), origin.name(), folder.resolve(VM)));
                    return read(folder);
                }
            }
        } finally {
            FileTrees.deleteQuietly(work);
        }
    }

    private Path freeFolder(String vm) throws IOException {
        DataFolder.createPrivate(root);
        for (int i = 1; ; i++) {
            Path folder = root.resolve(vm.substring(0, 12) + "-" + i);
            if (!Files.exists(folder.resolve(VM))) {
                return DurableFiles.createFolders(folder);
            }
        }
    }

    private void moveVolumes(StoredVm vm, List<String> others, Path folder) throws IOException {
        Set<String> names = new TreeSet<>(others);
        try {
            names.addAll(DiskVolumes.localNames(VmSpecJson.read(vm.description(), home), home));
        } catch (CommandException e) {
            vm.warn(
                    AsideStore.class,
                    "cannot read which volumes it has",
                    e,
                    "they are not set aside with it; see 'queztl volume ls'");
        }
        VolumeStore store = VolumeStore.of(home);
        for (String name : names) {
            // One that another VM is using is no longer this copy's.
            if (store.find(name) instanceof VolumeInfo volume && !store.isLocked(volume)) {
                DurableFiles.move(
                        VolumePaths.root(home).resolve(name),
                        DurableFiles.createFolders(folder.resolve(VOLUMES)).resolve(name));
            }
        }
    }

    /** Returns all copies, by id. */
    public List<Copy> list() throws IOException {
        return children(root).stream()
                .filter(folder -> ID.matcher(String.valueOf(folder.getFileName())).matches())
                .map(AsideStore::read)
                .toList();
    }

    private static Copy read(Path folder) {
        String id = String.valueOf(folder.getFileName());
        try {
            return new Copy(id, folder, VmFile.read(folder.resolve(RECORD), Origin.class));
        } catch (IOException e) {
            return new Copy(id, folder, null);
        }
    }

    /**
     * Returns a copy.
     *
     * @param reference its id, or the name of a VM that has only one
     * @throws CommandException if there is none, or several
     */
    public Copy get(String reference) throws IOException {
        List<Copy> found =
                list().stream()
                        .filter(copy ->
                                copy.id().equals(reference)
                                        || copy.origin() != null
                                                && copy.origin().name().equals(reference))
                        .toList();
        if (found.size() == 1) {
            return found.getFirst();
        }
        throw new CommandException(
                ErrorCode.NOT_FOUND,
                (found.isEmpty()
                                ? "this node has set nothing aside as '%s'; 'queztl cluster aside ls' lists the copies."
                                : "this node has set several copies of '%s' aside; give an id from 'queztl cluster aside ls'.")
                        .formatted(reference));
    }

    /** Deletes a copy. Images on Ceph are not part of it. */
    public void remove(Copy copy) throws IOException {
        WorkFolder.discard(copy.folder(), ".old-");
    }

    private static List<Path> children(Path folder) throws IOException {
        if (!Files.isDirectory(folder)) {
            return List.of();
        }
        try (Stream<Path> files = Files.list(folder)) {
            return files.sorted().toList();
        }
    }
}
