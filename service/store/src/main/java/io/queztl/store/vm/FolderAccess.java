package io.queztl.store.vm;

import static io.queztl.linux.AccessRules.CHANGE;
import static io.queztl.linux.AccessRules.DELETE;
import static io.queztl.linux.AccessRules.LIST;
import static io.queztl.linux.AccessRules.NEW;
import static io.queztl.linux.AccessRules.OWN;
import static io.queztl.linux.AccessRules.READ;
import static io.queztl.linux.AccessRules.SYMLINK;
import static io.queztl.linux.AccessRules.WRITE;

import io.queztl.linux.AccessRules;
import java.nio.file.Path;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** What a confined runner may do in the store of VMs. */
public final class FolderAccess {
    private FolderAccess() {}

    /** Adds the rules for the runner of a VM. Its disks need their own. */
    public static void allow(AccessRules rules, StoredVm vm) {
        Path folder = vm.folder();
        rules.allowDirectly(READ, folder)
                .allow(READ, folder)
                .allow(
                        CHANGE,
                        folder,
                        ".part*",
                        ".frozen-*",
                        ".lock",
                        ".stream.json",
                        "log",
                        "log.marks",
                        "output",
                        "migration.json",
                        "incoming.log",
                        StoredVm.METADATA,
                        StoredVm.RUN,
                        StoredVm.HEALTH,
                        StoredVm.PLACE,
                        Restarts.FILE)
                .allow(WRITE, folder, VmLock.LOCK, IncomingLock.FILE)
                .allow(NEW | SYMLINK, folder, ".verdict-*")
                .allow(DELETE, folder, "files", "files.json", "restored/snapshot")
                // The next start takes its rules from the description.
                .allow(AccessRules.DESCRIBE | AccessRules.ON_REQUEST, folder, StoredVm.DESCRIPTION);
        Path store = Objects.requireNonNull(folder.getParent());
        rules.allow(LIST, store)
                .allow(WRITE, store, "events")
                .allow(NEW | SYMLINK, store, "names/*")
                .allow(OWN, store, "names/" + vm.title());
    }

    /** Lets a pool's worker delete the folder in which it has prepared its disk. */
    public static void allowDrafts(AccessRules rules, @Nullable Path ownFolder) {
        for (Path folder : VmLock.held()) {
            if (!folder.equals(ownFolder)) {
                rules.allow(READ | DELETE, folder);
            }
        }
    }

    /** Lets a runner see whether another VM runs. */
    public static void allowState(AccessRules rules, StoredVm other) {
        rules.allow(READ, other.folder(), VmLock.LOCK, IncomingLock.FILE, StoredVm.PLACE)
                .allow(LIST, other.folder().resolveSibling("."));
    }
}
