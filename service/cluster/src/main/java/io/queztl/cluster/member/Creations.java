package io.queztl.cluster.member;

import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.store.cluster.Clearance;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;

/**
 * The marks of the VMs that this node has begun to create. They tell a record whose folder never
 * came to be from one whose folder is lost. They are in the runtime folder, which outlives the
 * daemon and is in no backup.
 */
public final class Creations {
    private final Path folder;

    /** Returns those of a node. */
    public Creations(Home home) {
        folder = Clearance.folder(home).resolve("creating");
    }

    /** Marks a VM, before its record is committed. */
    public void begin(String id) throws IOException {
        Files.createDirectories(folder.resolve(id));
    }

    /** Deletes a VM's mark, once it has its folder or no record. */
    public void end(String id) {
        FileTrees.deleteQuietly(folder.resolve(id));
    }

    /** Returns whether a VM has a mark. */
    public boolean contains(String id) {
        return Files.exists(folder.resolve(id));
    }

    /** Returns the ids of the VMs that have one. */
    public List<String> list() {
        return List.of(Objects.requireNonNullElse(folder.toFile().list(), new String[0]));
    }
}
