package io.queztl.store.cluster;

import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.linux.BootClock;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Which of a member's VMs may start, as its daemon has found out. The node's files may have been
 * restored from a backup, so they cannot tell. It is a file in the runtime folder.
 *
 * @param boot the id of the host's boot, since a runtime folder may outlive it
 * @param index that of the cluster's state from which it was made
 * @param confirmed whether a leader has confirmed the node's state since the host booted
 * @param withheld the ids of the VMs that must wait; while it is not confirmed, all with a record
 * @param moved the epochs of the folders whose VMs belong to other nodes, by id
 */
public record Clearance(
        String boot, long index, boolean confirmed, Set<String> withheld, Map<String, Long> moved) {
    /** Copies the collections. */
    public Clearance {
        withheld = Set.copyOf(withheld);
        moved = Map.copyOf(moved);
    }

    /** Returns the folder for what a member's daemon keeps until the host reboots. */
    public static Path folder(Home home) {
        return RuntimeFolder.of(home).path().resolve(".cluster");
    }

    private static Path file(Home home) {
        return folder(home).resolve("clearance");
    }

    /** Returns that of a node; null if there is none, or it is damaged or from an earlier boot. */
    public static @Nullable Clearance read(Home home) {
        try {
            Clearance found = VmFile.read(file(home), Clearance.class);
            return found.boot.equals(BootClock.bootId()) ? found : null;
        } catch (IOException e) {
            return null;
        }
    }

    /** Replaces that of a node atomically. */
    public void write(Home home) throws IOException {
        Files.createDirectories(folder(home));
        VmFile.writeUnsynced(file(home), this);
    }

    /** Returns a copy with another index. */
    public Clearance at(long other) {
        return new Clearance(boot, other, confirmed, withheld, moved);
    }

    /** Returns whether a folder is an outdated copy of a VM that is on another node. */
    public boolean hasMoved(StoredVm vm) {
        return moved.get(vm.id()) instanceof Long epoch && epoch == vm.place().epoch();
    }

    /** Returns whether a VM must not start now. */
    public boolean withholds(StoredVm vm) {
        return withheld.contains(vm.id()) || hasMoved(vm);
    }
}
