package io.queztl.e2e.operation;

import io.queztl.api.access.Role;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/**
 * What must be true. It predicts no outcome: a step records what its reply has promised and what
 * its request may have changed, and each difference that is observed must be among the latter.
 */
final class Model {
    /** By id, also the deleted ones. */
    final Map<String, Vm> vms = new LinkedHashMap<>();

    /** The VM of each snapshot. */
    final SequencedMap<String, Vm> snapshots = new LinkedHashMap<>();

    final List<Promise> promises = new ArrayList<>();

    /** The highest role that has asked for each name in a way that renames its holder. */
    final Map<String, Role> claims = new HashMap<>();

    final List<Violation> violations = new CopyOnWriteArrayList<>();
    private final Map<Place, Shelf> shelves = new EnumMap<>(Place.class);
    private int numbers;

    void violated(Rule rule, String format, Object... values) {
        violations.add(new Violation(rule, format.formatted(values)));
    }

    /** Returns a number that is new. */
    int number() {
        return ++numbers;
    }

    Shelf shelf(Place place) {
        return shelves.computeIfAbsent(place, _ -> new Shelf());
    }

    List<Vm> existing() {
        return vms.values().stream().filter(vm -> vm.fate != Vm.Fate.GONE).toList();
    }

    @Nullable Vm named(String name) {
        return existing().stream().filter(vm -> vm.name.equals(name)).findFirst().orElse(null);
    }

    /** Returns a violation if a backup is not listed under its VM's name. */
    Optional<Violation> compareOwner(JsonNode entry, @Nullable Vm owner) {
        return owner != null
                        && owner.fate == Vm.Fate.STAYS
                        && !owner.names.contains(entry.path("vm").asString(""))
                ? Optional.of(new Violation(Rule.WRONG_VM, "%s is of %s".formatted(entry, owner)))
                : Optional.empty();
    }

    /** Adds a VM as a response describes it. */
    Vm add(JsonNode listed, Vm.@Nullable Kind kind) {
        Vm vm =
                new Vm(
                        listed.path("id").asString(),
                        listed.path("name").asString(),
                        listed.path("node").asString(""),
                        kind);
        vm.state = listed.path("state").asString();
        vms.put(vm.id, vm);
        return vm;
    }

    /** Returns the volumes of the VMs on a node. */
    Stream<Volume> volumes(String node) {
        return existing().stream()
                .filter(vm -> vm.node.equals(node))
                .flatMap(vm -> vm.mounts.values().stream())
                .map(Vm.Mount::volume);
    }

    /** Returns how a complete list of the VMs, by id, differs from what is allowed. */
    List<Violation> compare(Map<String, JsonNode> listed) {
        List<Violation> found = new ArrayList<>();
        for (Vm vm : vms.values()) {
            if (!(listed.get(vm.id) instanceof JsonNode entry)) {
                if (vm.fate == Vm.Fate.STAYS) {
                    found.add(new Violation(Rule.VM_LOST, vm + " is gone"));
                }
            } else if (vm.fate == Vm.Fate.GONE) {
                found.add(new Violation(Rule.VM_LOST, vm + " is back"));
            } else if (!vm.names.contains(entry.path("name").asString()) && !mayBeDisplaced(vm)) {
                found.add(new Violation(Rule.VM_DISPLACED, vm + " is now " + entry.path("name")));
            }
        }
        return found;
    }

    private boolean mayBeDisplaced(Vm vm) {
        return vm.names.stream()
                .anyMatch(name ->
                        claims.get(name) instanceof Role role && role.compareTo(vm.role()) >= 0);
    }

    /**
     * Accepts a list of the VMs, by id.
     *
     * @param complete false if a node may have been silent
     */
    void accept(Map<String, JsonNode> listed, boolean complete) {
        listed.forEach((id, entry) -> {
            Vm vm = vms.get(id) instanceof Vm known ? known : add(entry, null);
            vm.name = entry.path("name").asString();
            vm.node = entry.path("node").asString("");
            vm.state = entry.path("state").asString();

            if (complete) {
                vm.isCalled(vm.name);
                vm.fate = vm.fate == Vm.Fate.GONE ? Vm.Fate.MAY_GO : vm.fate;
            }
        });
        if (complete) {
            vms.values().stream()
                    .filter(vm -> !listed.containsKey(vm.id))
                    .forEach(vm -> vm.fate = Vm.Fate.GONE);
            claims.clear();
        }
    }
}
