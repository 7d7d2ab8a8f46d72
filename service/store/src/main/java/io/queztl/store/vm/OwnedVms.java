package io.queztl.store.vm;

import io.queztl.api.Node;
import io.queztl.api.VmInfo;
import io.queztl.base.CommandException;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.base.files.LockFile;
import io.queztl.linux.Log;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The VMs that this Java program has created and not yet closed. They are stored like any other, so
 * that they can be stopped and started, but must not outlive the program: a shutdown hook removes
 * them, and if the program is killed, the next program that creates a VM does.
 *
 * <p>In the data folder, {@code owners/TOKEN/ID} is an empty file for each VM, and {@code
 * owners/TOKEN.lock} is locked while the owner lives. Both exist only while it has VMs.
 */
public final class OwnedVms {
    private final Supplier<Node> node;
    private final Path root;
    private Path folder;
    private final Set<String> ids = ConcurrentHashMap.newKeySet();
    private final Thread hook = new Thread(this::removeAll, "queztl-remove-vms");
    private @Nullable LockFile lock;

    /** Starts with no VMs. */
    public OwnedVms(Supplier<Node> node, Home home) {
        this.node = node;
        root = root(home);
        folder = root;
    }

    private static Path root(Home home) {
        return DataFolder.of(home).resolve("owners");
    }

    /** Whether any program owns the VM with this id, which may be stopped. */
    public static boolean hasOwner(Home home, String id) {
        File[] owners = root(home).toFile().listFiles();
        return owners != null && Stream.of(owners).anyMatch(owner -> new File(owner, id).exists());
    }

    /** Whether this program owns the VM. */
    public boolean contains(String id) {
        return ids.contains(id);
    }

    /** Whether this program owns no VM. */
    public boolean isEmpty() {
        return ids.isEmpty();
    }

    /** Takes ownership of a VM, which may not exist yet. */
    public synchronized void add(String id) throws IOException {
        if (lock == null) {
            DataFolder.createPrivate(root);
            folder = root.resolve(UUID.randomUUID().toString());
            // The lock comes first, so that the folder never looks abandoned.
            lock = LockFile.exclusive(lockOf(folder));
            Files.createDirectories(folder);
            hook(true);
        }
        Files.write(folder.resolve(id), new byte[0]);
        ids.add(id);
    }

    /** Force stops and deletes a VM, if it still exists. */
    public void remove(String id) throws IOException, InterruptedException {
        delete(id);
        synchronized (this) {
            Files.deleteIfExists(folder.resolve(id));
            if (ids.remove(id) && ids.isEmpty() && lock != null) {
                Files.deleteIfExists(folder);
                Files.deleteIfExists(lockOf(folder));
                lock.close();
                lock = null;
                hook(false);
            }
        }
    }

    private void hook(boolean needed) {
        try {
            if (needed) {
                Runtime.getRuntime().addShutdownHook(hook);
            } else {
                Runtime.getRuntime().removeShutdownHook(hook);
            }
        } catch (IllegalStateException e) {
            // The JVM is shutting down.
        }
    }

    private void delete(String id) throws InterruptedException {
        try {
            node.get().remove(id, true);
        } catch (CommandException e) {
            if (node.get().find(id) != null) {
                throw e;
            }
        }
    }

    private void removeAll() {
        for (String id : List.copyOf(ids)) {
            try {
                remove(id);
            } catch (CommandException | IOException | InterruptedException e) {
                Log.warn(
                        OwnedVms.class,
                        "cannot remove VM %.12s at the exit".formatted(id),
                        e,
                        "remove it with 'queztl rm -f'");
            }
        }
    }

    /** Removes the VMs of programs that were killed. */
    public void removeAbandoned() throws InterruptedException {
        File[] owners = root.toFile().listFiles(File::isDirectory);
        for (File owner : owners == null ? new File[0] : owners) {
            try {
                removeIfAbandoned(owner.toPath());
            } catch (CommandException | IOException e) {
                if (CommandException.isLasting(e) && owner.exists()) {
                    Log.warn(
                            OwnedVms.class,
                            "cannot remove the VMs of a program that was killed",
                            e,
                            "remove them with 'queztl rm -f'");
                } else {
                    Log.debug(OwnedVms.class, "the removal of abandoned VMs", e);
                }
            }
        }
    }

    private void removeIfAbandoned(Path owner) throws IOException, InterruptedException {
        try (LockFile free = LockFile.tryExclusive(lockOf(owner))) {
            if (free == null) {
                return;
            }
            String[] left = owner.toFile().list();
            for (String id : left == null ? new String[0] : left) {
                // Node would also take the name of a VM, or a prefix of an id.
                VmInfo vm = node.get().find(id);
                if (vm != null && id.equals(vm.id())) {
                    delete(id);
                }
                Files.delete(owner.resolve(id));
            }
            Files.deleteIfExists(owner);
            Files.deleteIfExists(lockOf(owner));
        }
    }

    private static Path lockOf(Path owner) {
        return owner.resolveSibling(owner.getFileName() + ".lock");
    }
}
