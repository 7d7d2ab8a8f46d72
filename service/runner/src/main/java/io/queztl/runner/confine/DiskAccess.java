package io.queztl.runner.confine;

import static io.queztl.linux.AccessRules.CHANGE;
import static io.queztl.linux.AccessRules.READ;
import static io.queztl.linux.AccessRules.WRITE;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.guests.oci.RootDisk;
import io.queztl.images.disk.ImageAccess;
import io.queztl.images.disk.MigratableImage;
import io.queztl.linux.AccessRules;
import io.queztl.linux.DataMap;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The rules for a VM's disks. They are open, but snapshots link their bases, and migrations reopen
 * them.
 */
final class DiskAccess {
    private DiskAccess() {}

    /**
     * Adds them.
     *
     * @param folder of a persistent VM, or null
     * @param incoming the target of a migration that fails deletes its copies
     */
    static void allow(
            AccessRules rules,
            Home home,
            VirtualMachine vm,
            @Nullable Path folder,
            boolean incoming) {
        List<DiskConfig> disks = vm.migration().config().devices(DiskConfig.class);
        for (int i = 0; i < disks.size(); i++) {
            DiskConfig disk = disks.get(i);
            if (disk.format().remote()) {
                ImageAccess.allowRemote(rules, disk.location(), disk.format(), home.environment());
                continue;
            }
            Path file = Path.of(disk.location());
            rules.allow(disk.readOnly() ? READ : incoming ? CHANGE : READ | WRITE, file);
            MigratableImage image = vm.migration().disks().get(i);
            for (Path backing :
                    image.isAttached() || !disk.overlay()
                            ? image.backingFiles()
                            : ImageAccess.backingFiles(file)) {
                if (folder != null && file.startsWith(folder)) {
                    requireOwn(file, backing, folder);
                }
                for (Path each : ImageAccess.withParts(backing)) {
                    rules.allow(READ, each).allowName(READ, DataMap.beside(each), "");
                }
            }
        }
    }

    /** An earlier runner could write the disk's header, and so name any file of the host. */
    private static void requireOwn(Path disk, Path backing, Path folder) {
        Path base = RootDisk.backing(folder);
        if (backing.equals(base) || !Files.exists(base) && !RestoredState.of(folder).exists()) {
            return; // only the disk of a build step, which runs once, has no base here
        }
        try {
            if (backing.toRealPath().startsWith(folder.toRealPath())
                    || Files.isSameFile(backing, base)) {
                return;
            }
        } catch (IOException e) {
            // It is refused as well.
        }
        throw new CommandException(
                ErrorCode.BAD_IMAGE,
                "cannot use the disk %s: its backing file %s is outside the VM's folder; if you have arranged that, set QUEZTL_CONFINE=off."
                        .formatted(disk, backing));
    }
}
