package io.queztl.store.vm;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.files.WorkFolder;
import io.queztl.linux.DurableFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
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
 * The user's VMs, each a folder with its id: {@code $XDG_DATA_HOME/queztl/vms/ID}. Names are links
 * to those, so that no two VMs can have the same. A VM is there as a whole or not at all, whenever
 * a process is killed or the power fails.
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

    /** Younger ones may be about to be held. */
    private static final Duration OLD_DRAFT = Duration.ofMinutes(1);

    /** Changes of one process; another process replaces whole files, too. */
    private static final Object CHANGES = new Object();

    private final Path root;

    private VmStore(Path root) {
        this.root = root;
    }

    /** The one of the user of this environment. */
    public static VmStore of(Home home) {
        return new VmStore(DataFolder.of(home).resolve("vms"));
    }

    /** The one that a VM is from. */
    static VmStore of(StoredVm vm) {
        return new VmStore(Objects.requireNonNull(vm.folder().getParent()));
    }

    /** What has happened here. */
    public VmJournal journal() {
        return new VmJournal(root);
    }

    /** A folder for the output of VMs that are not here yet. */
    public Path logs() {
        try {
            DataFolder.createPrivate(root);

            return Files.createDirectories(root.resolve(LOGS));
        } catch (IOException e) {
            throw failed("the folder of VMs cannot be made", e);
        }
    }

    CommandException failed(String what, IOException e) {
        return new CommandException(
                ErrorCode.HOST_FAILURE,
                "%s: %s (%s); set XDG_DATA_HOME to a folder that can have it."
                        .formatted(what, root, CacheFolder.reason(e)),
                e);
    }

    /**
     * Makes a VM, which has no name yet and does not run.
     *
     * @param facts what is kept beside its description
     * @param description as {@code --spec} takes it
     */
    public StoredVm create(VmMetadata facts, String description) {
        return create(newId(), facts, description);
    }

    /** The same with an id that {@link #newId} has given before. */
    public StoredVm create(String id, VmMetadata facts, String description) {
        return create(id, facts, description, vm -> {});
    }

    /** Adds files to a VM that no other process can see yet. */
    @FunctionalInterface
    public interface Filling<E extends Exception> {
        /** Adds them; the folder will move, so they must not hold its path. */
        void fill(StoredVm vm) throws E, IOException;
    }

    /**
     * The same with further files, which appear together with the VM.
     *
     * @throws CommandException if facts or description are too large, or cannot be written
     */
    public <E extends Exception> StoredVm create(
            String id, VmMetadata facts, String description, Filling<E> filling) throws E {
        VmFile.checkSize(facts, "the labels and the health check of the VM");
        if (description.getBytes(StandardCharsets.UTF_8).length >= MAX_DESCRIPTION) {
            throw CommandException.usage(
                    "the description of the VM exceeds 16 MiB; shorten its command or environment.");
        }
        Path _ = logs();
        Path target = root.resolve(id);
        try {
            Path folder = WorkFolder.make(root, NEW);
            try {
                Path part = Files.createDirectory(folder.resolve(id));
                DurableFiles.write(part.resolve(StoredVm.DESCRIPTION), description + "\n");
                VmFile.write(part.resolve(StoredVm.FACTS), facts);
                filling.fill(new StoredVm(id, null, part));
                DurableFiles.publish(part, target);
            } finally {
                CacheFolder.delete(folder);
            }
            return new StoredVm(id, null, target);
        } catch (IOException e) {
            throw failed("the VM cannot be kept", e);
        }
    }

    /**
     * A folder for the disk of a VM that may come to be, beside those of the VMs. Whoever asks for
     * it holds it ({@link VmLock}) and deletes it; what processes that are gone have left is
     * deleted by the next one.
     */
    public StoredVm draft() {
        Path _ = logs();
        try {
            for (Path folder : entries(root)) {
                String id = String.valueOf(folder.getFileName());
                boolean old =
                        isId(id)
                                && !new StoredVm(id, null, folder).exists()
                                && Instant.ofEpochMilli(folder.toFile().lastModified())
                                        .isBefore(Instant.now().minus(OLD_DRAFT));
                if (old && !VmLock.exists(folder)) {
                    CacheFolder.delete(folder);
                }
            }
            String id = newId();
            return new StoredVm(id, null, Files.createDirectory(root.resolve(id)));
        } catch (IOException e) {
            throw failed("the disk of a VM cannot be kept", e);
        }
    }

    /** One that no VM has had. */
    public static String newId() {
        byte[] bytes = new byte[ID_BYTES];
        new SecureRandom().nextBytes(bytes);
        return HexFormat.of().formatHex(bytes);
    }

    private static boolean isId(String word) {
        for (int i = 0; i < word.length(); i++) {
            char c = word.charAt(i);
            if ((c < '0' || c > '9') && (c < 'a' || c > 'f')) {
                return false;
            }
        }
        return word.length() == 2 * ID_BYTES;
    }

    /** Refuses what no VM can be called. */
    public static void checkName(String name) {
        if (!RuntimeFolder.NAME.matcher(name).matches()) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    ("'%s' is no name for a VM: letters, digits, '.', '_' and '-', at most 63,"
                                    + " a letter or digit first.")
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
                CacheFolder.delete(link); // a crash has left it, or it is no link at all
            }
            Files.createSymbolicLink(link, Path.of("..", id));
            DurableFiles.syncFolder(root.resolve(NAMES));
            return true;
        } catch (FileAlreadyExistsException e) {
            return false;
        }
    }

    /**
     * Gives a new VM a name that nobody has: {@code vm1}, {@code vm2} and so on.
     *
     * @param running whether a VM of that name runs that is not from here
     */
    public StoredVm nameAnyhow(StoredVm vm, Predicate<String> running) {
        try {
            for (int i = 1; i < MAX_DEFAULT_NAMES; i++) {
                String name = "vm" + i;
                if (!isTaken(name) && !running.test(name) && tryName(name, vm.id())) {
                    return made(vm, name);
                }
            }
            throw new IOException("too many VMs");
        } catch (IOException e) {
            throw failed("the VM cannot have a name", e);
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
            throw failed("the VM cannot have a name", e);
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

    /** Whether a VM here has the name, running or not. */
    public boolean isTaken(String name) {
        return Files.exists(root.resolve(NAMES).resolve(name), LinkOption.NOFOLLOW_LINKS);
    }

    /**
     * Gives a VM that starts a name, which one that has ended loses.
     *
     * @param told hears of that
     */
    StoredVm name(StoredVm vm, String name, Consumer<String> told) throws IOException {
        while (!tryName(name, vm.id())) {
            StoredVm other = named(name);
            if (other == null) {
                // What it leads to was deleted by a process that was killed then.
                DurableFiles.delete(link(name));
                continue;
            }
            if (other.id().equals(vm.id())) {
                return other;
            }
            String free = freeName(name, other.id());
            DurableFiles.delete(link(name));
            told.accept(
                    "the VM that was called '%s' and does not run is '%s' now; 'queztl rm %s' deletes it"
                            .formatted(name, free, free));
        }
        return new StoredVm(vm.id(), name, vm.folder());
    }

    /** Gives a VM that makes room a name like the one it had. */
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
            Instant created = vm.facts().created();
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
            if (vm.exists()) {
                all.add(new StoredVm(vm.id(), names.get(vm.id()), vm.folder()));
            }
        }
        return all;
    }

    /** The folders of all VMs and drafts, without names: one listing, for frequent looks. */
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

    private List<Path> entries(Path folder) {
        if (!Files.isDirectory(folder)) {
            return List.of();
        }
        try (Stream<Path> files = Files.list(folder)) {
            return files.sorted(Comparator.reverseOrder()).toList();
        } catch (IOException e) {
            throw failed("the VMs cannot be listed", e);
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

    /**
     * The VM that somebody means.
     *
     * @param word its name, its id, or a beginning of that which no other VM has
     * @return null if there is none
     */
    public @Nullable StoredVm find(String word) {
        if (RuntimeFolder.NAME.matcher(word).matches()) {
            StoredVm named = named(word);
            if (named != null) {
                return named;
            }
        }
        if (!word.matches("[0-9a-f]{4,64}")) {
            return null;
        }
        List<StoredVm> found = unsorted().stream().filter(vm -> vm.id().startsWith(word)).toList();
        if (found.size() > 1) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "%d VMs have ids that begin with '%s'; say more of it."
                            .formatted(found.size(), word));
        }
        return found.isEmpty() ? null : found.getFirst();
    }

    /**
     * The same.
     *
     * @throws CommandException if there is none
     */
    public StoredVm get(String word) {
        StoredVm vm = find(word);
        if (vm == null) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "there is no VM '%s'; 'queztl ps -a' lists those that there are."
                            .formatted(word));
        }
        return vm;
    }

    /** Changes what is kept beside a VM's description. */
    public void change(StoredVm vm, UnaryOperator<VmMetadata> change) {
        synchronized (CHANGES) {
            try {
                VmMetadata before = vm.facts();
                VmMetadata after = change.apply(before);
                if (!after.equals(before)) {
                    vm.facts(after);
                }
            } catch (IOException e) {
                throw failed("the VM '%s' cannot be changed".formatted(vm.title()), e);
            }
        }
    }

    /**
     * Gives a VM another name.
     *
     * @throws CommandException if it runs, or the name is another's
     */
    public StoredVm rename(StoredVm vm, String name) {
        checkName(name);
        try (VmLock _ = VmLock.take(vm)) {
            return rename(vm, name, () -> {});
        }
    }

    /**
     * The same for one that this process has.
     *
     * @param others has whoever looks for it find it by its new name; what it throws leaves the VM
     *     as it was
     */
    StoredVm rename(StoredVm vm, String name, Runnable others) {
        try {
            if (!tryName(name, vm.id())) {
                throw taken(name);
            }
            boolean done = false;
            try {
                others.run();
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
            throw failed("the VM '%s' cannot be renamed".formatted(vm.title()), e);
        }
    }

    /**
     * Deletes a VM and its disk.
     *
     * @throws CommandException if it runs
     */
    public void remove(StoredVm vm) {

        try (VmLock _ = VmLock.take(vm)) {
            Map<String, Object> attributes = VmJournal.attributes(vm);
            WorkFolder.discard(vm.folder(), OLD);
            for (Path link : entries(root.resolve(NAMES))) {
                if (vm.id().equals(idOf(link))) {
                    DurableFiles.delete(link);
                }
            }
            journal().note("remove", vm, null, attributes);
        } catch (IOException e) {
            throw failed("the VM '%s' cannot be deleted".formatted(vm.title()), e);
        }
    }
}
