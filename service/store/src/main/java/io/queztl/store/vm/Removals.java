package io.queztl.store.vm;

import io.queztl.base.files.FileTrees;
import io.queztl.linux.DurableFiles;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * The marks of the VMs that were removed from a member of a cluster. Only a mark lets the daemon
 * drop a VM's record, and with it its checkpoints and its disk in Ceph. The mark is the VM's own
 * folder, renamed and emptied, so it appears atomically, also on a full disk.
 */
public final class Removals {
    private static final String PREFIX = ".removed-";

    private final Path root;

    Removals(Path root) {
        this.root = root;
    }

    private Path mark(String id) {
        return root.resolve(PREFIX + id);
    }

    /** Returns whether the node is a member; see {@code MemberFile}. */
    boolean areNeeded() {
        return Files.exists(root.resolveSibling("cluster/member.json"));
    }

    /** Deletes a VM's folder, and leaves its mark. */
    void replace(StoredVm vm) throws IOException {
        forget(vm.id());
        DurableFiles.move(vm.folder(), mark(vm.id()));
        File[] files = mark(vm.id()).toFile().listFiles();
        for (File file : Objects.requireNonNullElse(files, new File[0])) {
            FileTrees.deleteQuietly(file.toPath());
        }
    }

    /** Returns whether a VM has a mark. */
    public boolean contains(String id) {
        return Files.isDirectory(mark(id));
    }

    /** Returns the ids of the VMs that have one. */
    public List<String> list() {
        String[] names = root.toFile().list((_, name) -> name.startsWith(PREFIX));
        return Stream.of(Objects.requireNonNullElse(names, new String[0]))
                .map(name -> name.substring(PREFIX.length()))
                .toList();
    }

    /** Deletes a VM's mark, if it has one. */
    public void forget(String id) {
        if (contains(id)) {
            FileTrees.deleteQuietly(mark(id));
        }
    }
}
