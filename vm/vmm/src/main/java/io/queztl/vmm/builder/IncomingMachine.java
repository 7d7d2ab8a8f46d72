package io.queztl.vmm.builder;

import io.queztl.images.disk.MigratableImage;
import java.util.Map;
import java.util.Set;

/**
 * What the builder must know of a machine that is the target of a migration.
 *
 * @param parts the names of the source's parts
 * @param detachedDisks by index, the disks that the source still has open
 * @param sameHost whether the source still has the file of the firmware's variables open
 * @param restarts whether the source sends a power-on state
 */
public record IncomingMachine(
        Set<String> parts,
        Map<Integer, MigratableImage.Geometry> detachedDisks,
        boolean sameHost,
        boolean restarts) {
    /** Copies the collections. */
    public IncomingMachine {
        parts = Set.copyOf(parts);
        detachedDisks = Map.copyOf(detachedDisks);
    }
}
