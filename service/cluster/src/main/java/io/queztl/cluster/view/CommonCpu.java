package io.queztl.cluster.view;

import io.queztl.api.VmDefinition;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.member.Cluster;
import io.queztl.machine.cpu.CpuLevel;
import io.queztl.machine.cpu.CpuModelName;
import io.queztl.machine.cpu.Feature;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/** Finds the newest {@link CpuLevel} that all members have, for {@code --cpu cluster}. */
final class CommonCpu {
    /** The level of the software CPU. */
    private static final CpuLevel NEWEST = CpuLevel.V3;

    private CommonCpu() {}

    /** Returns the name of this node's level. */
    static String ofThisNode(boolean kvm) throws IOException {
        if (!kvm) {
            return NEWEST.text();
        }
        try (Stream<String> lines =
                Files.lines(Path.of("/proc/cpuinfo"), StandardCharsets.ISO_8859_1)) {
            return ofFlags(lines.filter(line -> line.startsWith("flags")).findFirst().orElse(""))
                    .text();
        }
    }

    /** Returns the level of a host with KVM. If KVM has none, the software CPU runs them all. */
    static CpuLevel ofFlags(String line) {
        List<String> flags = List.of(line.split(" ", -1));
        Set<Feature> features = CpuLevel.emulatedByKvm();
        Stream.of(Feature.values())
                .filter(each -> flags.contains(each.text()))
                .forEach(features::add);
        return Objects.requireNonNullElse(CpuLevel.best(features), NEWEST);
    }

    /**
     * Replaces the model {@code cluster} of a new VM, so that later members do not change its CPU.
     */
    static VmDefinition resolve(Cluster cluster, VmDefinition vm) throws InterruptedException {
        String name = vm.spec().cpuModel();
        if (!CpuModelName.isCluster(name)) {
            return vm;
        }
        Set<String> members = cluster.store().current().members().keySet();
        CpuLevel level = of(members, new NodeLoads(cluster).reports(members));
        String options = name.substring(CpuModelName.CLUSTER.length());
        return vm.withSpec(vm.spec().toBuilder().cpuModel(level.text() + options).build());
    }

    /**
     * Returns the oldest of the members' levels.
     *
     * @throws CommandException if one of them is unknown
     */
    static CpuLevel of(Set<String> members, List<VmOwner.Report> reports) {
        Set<String> unknown = new TreeSet<>(members);
        CpuLevel common = NEWEST;
        for (VmOwner.Report report : reports) {
            if (report.cpuModel() instanceof String name) {
                unknown.remove(report.load().node());
                // A name that this version lacks is that of a newer level.
                if (CpuLevel.named(name) instanceof CpuLevel level && level.compareTo(common) < 0) {
                    common = level;
                }
            }
        }
        if (!unknown.isEmpty()) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cannot resolve '--cpu cluster', since these nodes do not answer: %s; '--cpu %s' suits the others."
                            .formatted(String.join(", ", unknown), common.text()));
        }
        return common;
    }
}
