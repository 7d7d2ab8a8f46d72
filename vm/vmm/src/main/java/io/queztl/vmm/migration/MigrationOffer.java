package io.queztl.vmm.migration;

import io.queztl.images.disk.MigratableImage;
import io.queztl.vmm.builder.IncomingMachine;
import io.queztl.vmm.builder.MigrationAccess;
import io.queztl.vmm.config.VmConfig;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/**
 * What the source announces before the target builds its machine. The component names are part of
 * the stream's format.
 *
 * @param memoryBytes RAM, without ROM
 * @param romBytes the size of the firmware; 0 without one
 * @param disks in the order of the configuration
 * @param postCopy whether the guest starts at the target before all of its memory is there
 * @param sameHost whether the file of the firmware's variables is handed over
 * @param restarts whether a guest reset restarts the machine
 * @param parts the names of the parts that have state
 * @param extensions the names of the extensions
 */
public record MigrationOffer(
        int cpus,
        long memoryBytes,
        long romBytes,
        CpuRequirements cpu,
        List<OfferedDisk> disks,
        boolean postCopy,
        boolean sameHost,
        boolean restarts,
        List<String> parts,
        List<String> extensions) {
    /** The version of the stream that this Queztl writes, and the newest that it reads. */
    public static final int VERSION = 1;

    /** Checks what may come from the network. */
    public MigrationOffer {
        Objects.requireNonNull(cpu, "cpu");
        disks = List.copyOf(disks);
        parts = List.copyOf(parts);
        extensions = List.copyOf(extensions);
        if (cpus < 1 || cpus > VmConfig.MAX_CPUS || memoryBytes <= 0 || romBytes < 0) {
            throw new IllegalArgumentException(
                    "%d vCPUs and %d bytes of memory".formatted(cpus, memoryBytes));
        }
    }

    IncomingMachine incoming() {
        Map<Integer, MigratableImage.Geometry> detached = new HashMap<>();
        for (int i = 0; i < disks.size(); i++) {
            if (disks.get(i).transfer() == DiskTransfer.HAND_OVER) {
                detached.put(i, disks.get(i).geometry());
            }
        }
        return new IncomingMachine(Set.copyOf(parts), detached, sameHost, restarts);
    }

    /** Checks that the target's machine can continue the offered one. */
    void check(MigrationAccess target, Collection<String> targetExtensions)
            throws MigrationException {
        same("number of vCPUs", cpus, target.config().cpus());
        same("memory size", memoryBytes, target.memory().ramBytes());
        same("firmware size", romBytes, target.memory().rom().byteSize());
        same("number of disks", disks.size(), target.disks().size());
        sameNames("device", parts, target.partNames());
        sameNames("extension", extensions, targetExtensions);
        cpu.check(target.accelerator());
        if (postCopy && !target.cpus().fetchesAbsentPages()) {
            throw new MigrationException(
                    "post-copy needs the software CPU at the target; migrate without post-copy");
        }
    }

    private static void same(String what, long source, long target) throws MigrationException {
        if (source != target) {
            throw new MigrationException(
                    "the %s is %d at the source, but %d at the target"
                            .formatted(what, source, target));
        }
    }

    private static void sameNames(String kind, Collection<String> source, Collection<String> target)
            throws MigrationException {
        for (String name : source) {
            if (!target.contains(name)) {
                throw new MigrationException(
                        "the target lacks the %s '%s'; it may run an older Queztl"
                                .formatted(kind, name));
            }
        }
        for (String name : target) {
            if (!source.contains(name)) {
                throw new MigrationException("the source lacks the %s '%s'".formatted(kind, name));
            }
        }
    }
}
