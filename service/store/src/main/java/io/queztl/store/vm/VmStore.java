package io.queztl.store.vm;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.files.WorkFolder;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The persistent VMs of a Home, each in a folder {@code $XDG_DATA_HOME/queztl/vms/ID}. Names are
 * symbolic links to those folders, which makes them unique. A VM is created and deleted atomically,
 * even if a process is killed or the power fails.
 */
public final class VmStore {
    private static final String NEW = ".new-";
    private static final String OLD = ".old-";
    private static final String NAMES = "names";
    private static final String LOGS = ".logs";

    private static final int ID_BYTES = 32;

    /** The largest description that is read back. */
    private static final int MAX_DESCRIPTION = 16 << 20;

    private static final int MAX_DEFAULT_NAMES = 100_000;

    /** A younger draft may be about to be locked by its creator. */
    private static final Duration OLD_DRAFT = Duration.ofMinutes(1);

    /** Serializes the changes of this process. Other processes replace whole files, too. */
    private static final Object CHANGES = new Object();

    private final Path root;

    private VmStore(Path root) {
        this.root = root;
    }

    /** Returns the store of a Home. */
    public static VmStore of(Home home) {
        return new VmStore(DataFolder.of(home).resolve("vms"));
    }

    /** Returns the store that a VM belongs to. */
    static VmStore of(StoredVm vm) {
        return new VmStore(Objects.requireNonNull(vm.folder().getParent()));
    }

    /** Returns the journal of this store's events. */
    public VmJournal journal() {
        return new VmJournal(root);
    }

    /** Returns the marks that {@link #remove} leaves on a member of a cluster. */
    public Removals removals() {
        return new Removals(root);
    }

    /** Returns the path of a file in {@link #logs}, and creates nothing. */
    public Path logFile(String name) {
        return root.resolve(LOGS).resolve(name);
    }

    /** Returns a folder for logs that belong to no stored VM. */
    public Path logs() {
        try {
            DataFolder.createPrivate(root);

            return Files.createDirectories(root.resolve(LOGS));
        } catch (IOException e) {
            throw failed("cannot create the folder of VMs", e);
        }
    }

    CommandException failed(String what, IOException e) {
        return new CommandException(
                ErrorCode.HOST_FAILURE,
                "%s: %s (%s); set XDG_DATA_HOME to a writable folder with free space."
                        .formatted(what, root, Reasons.of(e)),
                e);
    }

    /**
     * Creates a stopped VM without a name.
     *
     * @param description in the format of {@code --spec}
     */
    public StoredVm create(VmMetadata metadata, String description) {
        return create(newId(), metadata, description);
    }

    /** Creates a stopped VM without a name, under an id from {@link #newId}. */
    public StoredVm create(String id, VmMetadata metadata, String description) {
        return create(id, metadata, description, vm -> {});
    }

    /** Adds files to a VM that no other process can see yet. */
    @FunctionalInterface
    public interface Filling<E extends Exception> {
        /** Adds them; the folder will move, so they must not hold its path. */
        void fill(StoredVm vm) throws E, IOException;
    }

    /**
     * Creates a stopped VM without a name, with further files that appear together with it.
     *
     * @throws CommandException if metadata or description are too large, or cannot be written
     */
    public <E extends Exception> StoredVm create(
            String id, VmMetadata metadata, String description, Filling<E> filling) throws E {
        VmFile.checkSize(metadata, "the labels and the health check of the VM");
        if (description.getBytes(StandardCharsets.UTF_8).length >= MAX_DESCRIPTION) {
            throw CommandException.usage(
                    "the description of the VM exceeds 16 MiB; shorten its command or environment.");
        }
        logs();
        Path target = root.resolve(id);
        try {
            Path folder = WorkFolder.make(root, NEW);
            try {
                Path part = Files.createDirectory(folder.resolve(id));
                try (DurableFiles.Draft _ = DurableFiles.draft(part)) {
                    DurableFiles.write(part.resolve(StoredVm.DESCRIPTION), description + "\n");
                    VmFile.write(part.resolve(StoredVm.METADATA), metadata);
                    filling.fill(new StoredVm(id, null, part));
                }
                removals().forget(id);
                DurableFiles.publish(part, target);
            } finally {
                FileTrees.deleteQuietly(folder);
            }
            return new StoredVm(id, null, target);
        } catch (IOException e) {
            throw failed("cannot store the VM", e);
        }
    }

    /**
     * Creates a folder, beside those of the VMs, for the disk of a possible future VM. The caller
     * locks it ({@link VmLock}) and deletes it; the next call deletes drafts that dead processes
     * left behind.
     */
    public StoredVm draft() {
        logs();
        try {
            for (Path folder : entries(root)) {
                String id = String.valueOf(folder.getFileName());
                boolean old =
                        isId(id)
                                && !new StoredVm(id, null, folder).exists()
                                && Instant.ofEpochMilli(folder.toFile().lastModified())
                                        .isBefore(Instant.now().minus(OLD_DRAFT));
                if (old && !VmLock.exists(folder)) {
                    FileTrees.deleteQuietly(folder);
                }
            }
            String id = newId();
            return new StoredVm(id, null, Files.createDirectory(root.resolve(id)));
        } catch (IOException e) {
            throw failed("cannot store the disk of a VM", e);
        }
    }

    /** Creates a folder for files that will move into a new VM; see {@link WorkFolder}. */
    public Path workFolder() throws IOException {
        return WorkFolder.make(DataFolder.createPrivate(root), NEW);
    }

    /** Returns a new random id. */
    public static String newId() {
        byte[] bytes = new byte[ID_BYTES];
        new SecureRandom().nextBytes(bytes);
        return HexFormat.of().formatHex(bytes);
    }

    private static boolean isId(String reference) {
        for (int i = 0; i < reference.length(); i++) {
            char c = reference.charAt(i);
            if ((c < '0' || c > '9') && (c < 'a' || c > 'f')) {
                return false;
            }
        }
        return reference.length() == 2 * ID_BYTES;
    }

    /** Rejects an invalid VM name. */
    public static void checkName(String name) {
        if (!RuntimeFolder.NAME.matcher(name).matches()) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    ("invalid VM name '%s': use at most 63 letters, digits, '.', '_' and '-', starting with a letter or digit.")
                            .formatted(name));
        }
    }

    private Path link(String name) throws IOException {
        return DurableFiles.createFolders(root.resolve(NAMES)).resolve(name);
    }

    private boolean tryName(String name, String id) throws IOException {
        try {
            Path link = link(name);
            if (Files.exists(link, LinkOption.NOFOLLOW_LINKS) && named(name) == null) {
                FileTrees.deleteQuietly(link); // left by a crash, or not a link at all
            }
            Files.createSymbolicLink(link, Path.of("..", id));
            DurableFiles.syncFolder(root.resolve(NAMES));
            return true;
        } catch (FileAlreadyExistsException e) {
            return false;
        }
    }

    /**
     * Gives a new VM a free name: {@code vm1}, {@code vm2} and so on.
     *
     * @param running whether a transient VM has a name
     */
    public StoredVm nameAutomatically(StoredVm vm, Predicate<String> running) {
        try {
            for (int i = 1; i < MAX_DEFAULT_NAMES; i++) {
                String name = "vm" + i;
                if (!isTaken(name) && !running.test(name) && tryName(name, vm.id())) {
                    return made(vm, name);
                }
            }
            throw new IOException("too many VMs");
        } catch (IOException e) {
            throw failed("cannot name the VM", e);
        }
    }

    /**
     * Gives a new VM a name.
     *
     * @throws CommandException if another one has it, running or not
     */
    public StoredVm name(StoredVm vm, String name) {
        checkName(name);
        try {
            if (!tryName(name, vm.id())) {
                throw taken(name);
            }
            return made(vm, name);
        } catch (IOException e) {
            throw failed("cannot name the VM", e);
        }
    }

    private StoredVm made(StoredVm vm, String name) {
        StoredVm named = new StoredVm(vm.id(), name, vm.folder());
        journal().note("create", named, null);
        return named;
    }

    private static CommandException taken(String name) {
        return new CommandException(
                ErrorCode.CONFLICT,
                "there is a VM '%s' already; choose another name.".formatted(name));
    }

    /** Returns whether a stored VM has the name, running or not. */
    public boolean isTaken(String name) {
        return Files.exists(root.resolve(NAMES).resolve(name), LinkOption.NOFOLLOW_LINKS);
    }

    /** Like {@link #isTaken}, but a VM may have left its name here when its folder was lost. */
    public boolean isTakenByAnother(String name, String id) {
        return isTaken(name) && !id.equals(idOf(root.resolve(NAMES).resolve(name)));
    }

    /**
     * Names a starting VM. A stopped VM that had the name when this one was stored is renamed.
     *
     * @param notices receives a message about that
     */
    StoredVm name(StoredVm vm, String name, Consumer<String> notices) throws IOException {
        while (!tryName(name, vm.id())) {
            StoredVm other = named(name);
            if (other == null) {
                // The link's target was deleted by a process that was then killed.
                DurableFiles.delete(link(name));
                continue;
            }
            if (other.id().equals(vm.id())) {
                return other;
            }
            if (!other.isHere() || isNamedAfter(name, vm)) {
                throw taken(name);
            }
            String free = freeName(name, other.id());
            DurableFiles.delete(link(name));
            notices.accept(
                    "the stopped VM '%s' has been renamed to '%s'; 'queztl rm %s' deletes it"
                            .formatted(name, free, free));
        }
        return new StoredVm(vm.id(), name, vm.folder());
    }

    /**
     * Returns whether a name has changed hands since a VM was stored. Its holder is then not the
     * one that the user has meant, or that the user's role was checked against.
     */
    private boolean isNamedAfter(String name, StoredVm vm) throws IOException {
        Instant named =
                Files.getLastModifiedTime(link(name), LinkOption.NOFOLLOW_LINKS).toInstant();
        // A date in the future comes from a clock that has been wrong.
        return named.isAfter(Files.getLastModifiedTime(vm.description()).toInstant())
                && !named.isAfter(Instant.now());
    }

    /** Gives a displaced VM a name similar to the one it had. */
    private String freeName(String name, String id) throws IOException {
        for (int i = 1; ; i++) {
            String free = name + "-" + i;
            if (!RuntimeFolder.NAME.matcher(free).matches()) {
                return id;
            }
            if (tryName(free, id)) {
                return free;
            }
        }
    }

    /** All VMs, the newest first; damaged ones come last. */
    public List<StoredVm> list() {
        record Dated(StoredVm vm, Instant created) {}
        List<Dated> all = new ArrayList<>();
        for (StoredVm vm : unsorted()) {
            Instant created = vm.metadata().created();
            if (vm.exists()) {
                all.add(new Dated(vm, created));
            }
        }
        all.sort(Comparator.comparing(Dated::created).reversed());
        return all.stream().map(Dated::vm).toList();
    }

    /** All VMs, without reading their files. */
    public List<StoredVm> unsorted() {
        Map<String, String> names = new HashMap<>();
        for (Path link : entries(root.resolve(NAMES))) {
            String id = idOf(link);
            if (id != null) {
                names.put(id, String.valueOf(link.getFileName()));
            }
        }
        List<StoredVm> all = new ArrayList<>();
        for (StoredVm vm : folders()) {
            if (vm.exists() && !vm.place().hidden()) {
                all.add(new StoredVm(vm.id(), names.get(vm.id()), vm.folder()));
            }
        }
        return all;
    }

    /** The folders of all VMs and drafts, without names: one listing, for frequent scans. */
    public List<StoredVm> folders() {
        List<StoredVm> all = new ArrayList<>();
        for (Path folder : entries(root)) {
            String id = String.valueOf(folder.getFileName());
            if (isId(id)) {
                all.add(new StoredVm(id, null, folder));
            }
        }
        return all;
    }

    /**
     * Throws a {@link CommandException} if the store seems empty only because its folder cannot be
     * reached, as behind a link to storage that is not mounted.
     */
    public void requireListable() {
        if (!Files.isDirectory(root) && !Files.notExists(root, LinkOption.NOFOLLOW_LINKS)) {
            throw failed("cannot list the VMs", new NotDirectoryException(root.toString()));
        }
    }

    private List<Path> entries(Path folder) {
        if (!Files.isDirectory(folder)) {
            return List.of();
        }
        try (Stream<Path> files = Files.list(folder)) {
            return files.sorted(Comparator.reverseOrder()).toList();
        } catch (IOException e) {
            throw failed("cannot list the VMs", e);
        }
    }

    private static @Nullable String idOf(Path link) {
        try {
            String id = String.valueOf(Files.readSymbolicLink(link).getFileName());
            return isId(id) ? id : null;
        } catch (IOException e) {
            return null; // it has just been deleted
        }
    }

    private @Nullable StoredVm named(String name) {
        Path link = root.resolve(NAMES).resolve(name);
        String id = idOf(link);
        return id == null || !new StoredVm(id, name, root.resolve(id)).exists()
                ? null
                : new StoredVm(id, name, root.resolve(id));
    }

    /** Returns whether a folder has a name, including one that is arriving or has left. */
    public boolean hasFolderNamed(String name) {
        return RuntimeFolder.NAME.matcher(name).matches() && named(name) != null;
    }

    /**
     * Finds a VM.
     *
     * @param reference its name, its id, or an unambiguous prefix of its id
     * @return null if there is none
     */
    public @Nullable StoredVm find(String reference) {
        if (RuntimeFolder.NAME.matcher(reference).matches()) {
            StoredVm named = named(reference);
            if (named != null && !named.place().hidden()) {
                return named;
            }
        }
        if (!reference.matches("[0-9a-f]{4,64}")) {
            return null;
        }
        List<StoredVm> found =
                unsorted().stream().filter(vm -> vm.id().startsWith(reference)).toList();
        if (found.size() > 1) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "%d VMs have ids that start with '%s'; give more of the id."
                            .formatted(found.size(), reference));
        }
        return found.isEmpty() ? null : found.getFirst();
    }

    /**
     * Returns a VM that must exist; see {@link #find}.
     *
     * @throws CommandException if there is none
     */
    public StoredVm get(String reference) {
        StoredVm vm = find(reference);
        if (vm == null) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "there is no VM '%s'; 'queztl ps -a' lists the VMs.".formatted(reference));
        }
        return vm;
    }

    /** Changes a VM's metadata. */
    public void change(StoredVm vm, UnaryOperator<VmMetadata> change) {
        synchronized (CHANGES) {
            try {
                VmMetadata before = vm.metadata();
                VmMetadata after = change.apply(before);
                if (!after.equals(before)) {
                    vm.metadata(after);
                }
            } catch (IOException e) {
                throw failed("cannot change VM '%s'".formatted(vm.title()), e);
            }
        }
    }

    /**
     * Renames a stopped VM.
     *
     * @throws CommandException if it is running, or another VM has the name
     */
    public StoredVm rename(StoredVm vm, String name) {
        checkName(name);
        try (VmLock _ = VmLock.take(vm)) {
            return rename(vm, name, () -> {});
        }
    }

    /**
     * Renames a VM that this process has locked.
     *
     * @param renameSocket moves its control socket; if it throws, the VM keeps its name
     */
    StoredVm rename(StoredVm vm, String name, Runnable renameSocket) {
        try {
            if (!tryName(name, vm.id())) {
                throw taken(name);
            }
            boolean done = false;
            try {
                renameSocket.run();
                done = true;
            } finally {
                if (!done) {
                    DurableFiles.delete(link(name));
                }
            }
            if (vm.name() != null) {
                DurableFiles.delete(link(vm.name()));
            }
            StoredVm renamed = new StoredVm(vm.id(), name, vm.folder());
            journal().note("rename", renamed, null);
            return renamed;
        } catch (IOException e) {
            throw failed("cannot rename VM '%s'".formatted(vm.title()), e);
        }
    }

    /**
     * Deletes a VM and its disk.
     *
     * @throws CommandException if it is running
     */
    public void remove(StoredVm vm) {

        try (VmLock _ = VmLock.take(vm)) {
            Map<String, Object> attributes = VmJournal.attributes(vm);
            if (removals().areNeeded()) {
                removals().replace(vm);
                deleteNames(vm);
            } else {
                delete(vm);
            }
            journal().note("remove", vm, null, attributes);
        } catch (IOException e) {
            throw failed("cannot delete VM '%s'".formatted(vm.title()), e);
        }
    }

    private void delete(StoredVm vm) throws IOException {
        WorkFolder.discard(vm.folder(), OLD);
        deleteNames(vm);
    }

    void deleteNames(StoredVm vm) throws IOException {
        for (Path link : entries(root.resolve(NAMES))) {
            if (vm.id().equals(idOf(link))) {
                DurableFiles.delete(link);
            }
        }
    }

    // ---- migration

    /** Returns where the folder of a VM is, or will be. */
    public Path path(String id) {
        if (!isId(id)) {
            throw CommandException.usage("invalid VM id.");
        }
        return root.resolve(id);
    }

    /** Returns the VM with an id, with its name, whatever its {@link Place}; or null. */
    public @Nullable StoredVm folder(String id) {
        if (!isId(id) || !Files.isDirectory(root.resolve(id))) {
            return null;
        }
        for (Path link : entries(root.resolve(NAMES))) {
            if (id.equals(idOf(link))) {
                return new StoredVm(id, String.valueOf(link.getFileName()), root.resolve(id));
            }
        }
        return new StoredVm(id, null, root.resolve(id));
    }

    /**
     * Marks a stopped VM as the source of a migration, so that it cannot be started or changed.
     *
     * @throws CommandException if it is running, or not here
     */
    public void leave(StoredVm vm, long epoch, String migration) {
        try (VmLock _ = VmLock.take(vm)) {
            vm.place(new Place(epoch, Place.State.LEAVING, migration));
        } catch (IOException e) {
            throw failed("cannot migrate VM '%s'".formatted(vm.title()), e);
        }
    }

    /**
     * Names a VM that is arriving from another node; no event is recorded.
     *
     * @throws CommandException if another VM has the name
     */
    public StoredVm adopt(StoredVm vm, String name) {
        checkName(name);
        try {
            if (!tryName(name, vm.id()) && !vm.id().equals(idOf(link(name)))) {
                throw taken(name);
            }
            return new StoredVm(vm.id(), name, vm.folder());
        } catch (IOException e) {
            throw failed("cannot name the VM", e);
        }
    }

    /** Takes over a stopped VM whose files have arrived from another node. */
    public void arrive(StoredVm vm, String migration) throws IOException, InterruptedException {
        MigrationFiles files = MigrationFiles.of(vm);
        if (!files.claim(migration) || !files.settle(migration)) {
            throw new CommandException(ErrorCode.CONFLICT, "the migration has been aborted.");
        }
        journal().note("migrate", vm, null);
    }

    /**
     * Deletes the copy that a migration has left behind; no event is recorded.
     *
     * @throws CommandException if the folder is not such a copy, or a process still uses it
     */
    public void discard(StoredVm vm) {
        if (!Files.isDirectory(vm.folder())) {
            return;
        }
        try (VmLock _ = VmLock.takeAnywhere(vm)) {
            if (!vm.place().hidden()) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "cannot discard VM '%s': it belongs to this node.".formatted(vm.title()));
            }
            delete(vm);
        } catch (IOException e) {
            throw failed("cannot delete VM '%s'".formatted(vm.title()), e);
        }
    }

    // ---- failover

    /**
     * Makes a folder the VM's own again, whatever its place.
     *
     * @throws CommandException if a process has it
     */
    public void reclaim(StoredVm vm, long epoch) throws IOException {
        try (VmLock _ = VmLock.takeAnywhere(vm)) {
            vm.place(new Place(epoch, Place.State.HERE, null));
        }
    }

    /** Records whether a failover has interrupted a VM, which its folder may be too old to show. */
    public void interrupted(StoredVm vm, boolean wasRunning) throws IOException {
        change(vm, metadata -> metadata.wanted(wasRunning));
        if (wasRunning && !Restarts.wasInterrupted(vm)) {
            vm.run(VmRun.after(vm.run()));
        }
    }
}
