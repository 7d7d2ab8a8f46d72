package io.queztl.cluster.backup;

import io.queztl.base.CommandException;
import io.queztl.store.backup.Manifest;
import java.time.Instant;

/**
 * A backup that a request has chosen, and that nothing deletes while its place is open.
 *
 * @param vmName under which its VM is restored, unless the request has another name
 */
record Chosen(String name, Manifest manifest, String vmName) {
    Instant taken() {
        return manifest.taken();
    }

    /** Returns its VM, and refuses the backup of a cluster. */
    Manifest.Vm vm() {
        if (manifest.vm() instanceof Manifest.Vm vm) {
            return vm;
        }
        throw CommandException.usage(
                "'%s' is the backup of a cluster, and has no VM; 'queztl backup ls' lists the others."
                        .formatted(name));
    }
}
