package io.queztl.cli;

import io.queztl.cli.Doctor.Finding;
import io.queztl.cli.Doctor.State;
import io.queztl.devices.vfio.HostPci;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * The part of {@code queztl doctor} about device assignment: IOMMU groups, and what is still to do.
 */
final class IommuFindings {
    private static final String TOPIC = "--vfio";

    /** Less than this does not hold a usual guest. */
    private static final long LITTLE_LOCKED_MEMORY = 512L << 20;

    private IommuFindings() {}

    static List<Finding> of(HostPci host) {
        Map<Integer, List<HostPci.Function>> groups = new TreeMap<>();
        for (HostPci.Function each : host.functions()) {
            if (each.group() >= 0 && (!each.isBridge() || each.blocksGroup())) {
                groups.computeIfAbsent(each.group(), _ -> new ArrayList<>()).add(each);
            }
        }
        groups.values().removeIf(members -> members.stream().allMatch(HostPci.Function::isBridge));
        if (groups.isEmpty()) {
            return List.of(
                    new Finding(
                            State.LACKING,
                            TOPIC,
                            "the host has no active IOMMU; " + HostPci.ENABLE_IOMMU));
        }
        List<Finding> findings = new ArrayList<>();
        findings.add(
                new Finding(
                        State.GOOD,
                        TOPIC,
                        "to free a group, run '%s' as root for each of its devices"
                                .formatted(HostPci.bindCommand("ADDRESS"))));
        groups.forEach((number, members) -> findings.add(group(host, number, members)));
        findings.add(lockedMemory(host.lockedMemoryLimit()));
        return findings;
    }

    private static Finding group(HostPci host, int number, List<HostPci.Function> members) {
        String topic = "IOMMU " + number;
        String devices =
                members.stream()
                        .map(each ->
                                "%s [%s] %s"
                                        .formatted(
                                                each.address(),
                                                each.id(),
                                                each.driver().isEmpty()
                                                        ? "no driver"
                                                        : each.driver()))
                        .collect(Collectors.joining(", "));
        if (members.stream().noneMatch(HostPci.Function::isBound)) {
            return new Finding(State.GOOD, topic, devices + "; not bound to vfio-pci");
        }
        String blocking =
                members.stream()
                        .filter(HostPci.Function::blocksGroup)
                        .map(HostPci.Function::address)
                        .collect(Collectors.joining(" and "));
        String problem =
                blocking.isEmpty()
                        ? host.accessProblem(number)
                        : "bind %s to vfio-pci too".formatted(blocking);
        return problem == null
                ? new Finding(State.GOOD, topic, devices + "; ready")
                : new Finding(State.LACKING, topic, devices + "; " + problem);
    }

    private static Finding lockedMemory(long limit) {
        return new Finding(
                limit < LITTLE_LOCKED_MEMORY ? State.LACKING : State.GOOD,
                "memlock",
                limit == Long.MAX_VALUE
                        ? "unlimited"
                        : "a guest with --vfio can have %dM; for more, raise memlock in /etc/security/limits.conf"
                                .formatted(limit >> 20));
    }
}
