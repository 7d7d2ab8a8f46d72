package io.queztl.cluster.checkpoint;

import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.files.WorkFolder;
import io.queztl.linux.DataMap;
import io.queztl.linux.Log;
import io.queztl.store.checkpoint.Checkpoint;
import io.queztl.store.checkpoint.CheckpointCopy;
import io.queztl.store.checkpoint.CopyUpdate;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.transfer.Content;
import io.queztl.store.transfer.ContentStore;
import io.queztl.store.vm.VmStore;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The checkpoints that this node keeps, each in a folder with the VM's id. Thread-safe. */
final class Holdings implements AutoCloseable {
    private static final String CONTENT = "content";
    private static final String OLD = ".old-";

    private final VmStore vms;
    private final ContentStore contents;
    private final Path root;

    // guarded by this
    private final Map<String, CheckpointCopy> open = new HashMap<>();
    private boolean closed;

    Holdings(Home home) {
        vms = VmStore.of(home);
        contents = ContentStore.of(home);
        // Among the cluster's files, which a node deletes when it leaves.
        root = MemberFile.folder(home).resolve("checkpoints");
    }

    private Path folder(String vm) {
        return root.resolve(String.valueOf(vms.path(vm).getFileName())); // checks the id
    }

    /** Returns the ids of the VMs that have a folder here. */
    List<String> list() {
        String[] names = root.toFile().list((_, name) -> name.matches("[0-9a-f]{64}"));
        return names == null ? List.of() : List.of(names);
    }

    /** Returns a VM's copy; null if the node has none. */
    synchronized @Nullable CheckpointCopy find(String vm) throws IOException {
        return Files.isDirectory(folder(vm)) ? obtain(vm) : null;
    }

    /** Returns a VM's copy, which is empty if the node had none. */
    synchronized CheckpointCopy obtain(String vm) throws IOException {
        if (closed) {
            throw new IOException("the daemon is stopping");
        }
        CheckpointCopy copy = open.get(vm);
        if (copy == null || !Files.isDirectory(folder(vm))) {
            close(copy);
            copy = CheckpointCopy.open(folder(vm));
            open.put(vm, copy);
        }
        return copy;
    }

    private Path link(String vm, Content content) {
        return folder(vm).resolve(CONTENT).resolve(content.digest());
    }

    /** Commits an update. Links keep its unchanging files from being collected. */
    void commit(String vm, CopyUpdate update, Checkpoint next) throws IOException {
        Set<Path> needed = new HashSet<>();
        for (Content content : next.contents().values()) {
            needed.add(link(vm, content));
            needed.add(DataMap.beside(link(vm, content)));
        }
        update.commit(
                () -> {
                    for (Content content : next.contents().values()) {
                        contents.keep(content, link(vm, content));
                    }
                },
                () -> {
                    File[] links = folder(vm).resolve(CONTENT).toFile().listFiles();
                    Stream.of(Objects.requireNonNullElse(links, new File[0]))
                            .map(File::toPath)
                            .filter(link -> !needed.contains(link))
                            .forEach(FileTrees::deleteQuietly);
                });
    }

    /** Returns the unchanging files of a checkpoint, after making sure that they are intact. */
    Map<String, Path> contents(String vm, Checkpoint checkpoint) throws IOException {
        Map<String, Path> files = new TreeMap<>();
        for (Map.Entry<String, Content> each : checkpoint.contents().entrySet()) {
            Path link = link(vm, each.getValue());
            contents.keep(each.getValue(), link);
            files.put(each.getKey(), link);
        }
        return files;
    }

    /** Deletes a VM's copy if a test, which no new update can overtake, still says so. */
    synchronized boolean deleteIf(String vm, BooleanSupplier unwanted) throws IOException {
        if (!unwanted.getAsBoolean()) {
            return false;
        }
        close(open.remove(vm));
        WorkFolder.discard(folder(vm), OLD);
        return true;
    }

    /** Finishes the deletions that a killed daemon has begun. */
    synchronized void sweep() {
        File[] left = root.toFile().listFiles((_, name) -> name.startsWith(OLD));
        Stream.of(Objects.requireNonNullElse(left, new File[0]))
                .forEach(file -> FileTrees.deleteQuietly(file.toPath()));
    }

    private static void close(@Nullable CheckpointCopy copy) {
        try (CheckpointCopy _ = copy) {
            // Closing ends the update in progress.
        } catch (IOException e) {
            Log.debug(Holdings.class, "a checkpoint", e);
        }
    }

    @Override
    public synchronized void close() {
        closed = true;
        open.values().forEach(Holdings::close);
        open.clear();
    }
}
