package io.queztl.cluster.migration;

import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmFile;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What migrates with a VM but lies outside its folder. Both nodes record it in the VM's folder
 * before anything is copied, and the node that discards its copy deletes these, too.
 *
 * @param migration the id of the migration that the record is valid for
 * @param volumes the names of volumes that only this VM uses
 * @param persistentDisk the name of its {@code --persist} disk
 */
public record Belongings(String migration, List<String> volumes, @Nullable String persistentDisk) {
    static final String FILE = "belongings.json";

    void write(StoredVm vm) throws IOException {
        VmFile.write(vm.folder().resolve(FILE), this);
    }

    /** Returns the record of a migration; null if the VM has none for it. */
    static @Nullable Belongings read(StoredVm vm, @Nullable String migration) {
        try {
            Belongings found = VmFile.read(vm.folder().resolve(FILE), Belongings.class);
            return found.migration.equals(migration) ? found : null;
        } catch (IOException e) {
            return null; // nothing is deleted on a guess
        }
    }
}
