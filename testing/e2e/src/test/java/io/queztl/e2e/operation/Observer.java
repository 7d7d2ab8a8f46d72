package io.queztl.e2e.operation;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import tools.jackson.databind.JsonNode;

/**
 * Compares what Queztl shows with the {@link Model}. A list is no snapshot, and schedules and
 * clusters work meanwhile, so only a difference that persists counts.
 */
final class Observer {
    /** How long a listing is repeated that a schedule may have raced with. */
    private static final Duration RACE = Duration.ofSeconds(3);

    final Site site;
    final Model model;

    /** How long Queztl may take for what it does by itself. */
    final Duration patience;

    Observer(Site site, Model model, Duration patience) {
        this.site = site;
        this.model = model;
        this.patience = patience;
    }

    @FunctionalInterface
    private interface Check {
        List<Violation> run();
    }

    private void persistent(Duration limit, Check check) throws IOException, InterruptedException {
        List<Violation> found = new ArrayList<>();
        Wait.until(
                limit,
                () -> {
                    found.clear();
                    return !found.addAll(check.run());
                });
        model.violations.addAll(found);
    }

    private Optional<Host> witness() {
        return site.hosts.stream().filter(Host::isOn).max(Comparator.comparing(Host::isReachable));
    }

    /** Waits until the daemons answer, and a cluster without faults is complete. */
    void recovery() throws IOException, InterruptedException {
        for (Host host : site.hosts) {
            if (host.isOn() && !host.awaitDaemon()) {
                model.violated(Rule.NO_RECOVERY, "the daemon of %s does not answer", host.name);
            }
        }
        if (site.isCluster() && site.isCalm() && !Wait.until(Rest.LIMIT, this::isSettled)) {
            model.violated(
                    Rule.NO_RECOVERY, "the cluster is %s", site.host(1).get("/v1/cluster").body());
        }
    }

    /** Returns whether all members reach each other, and no VM migrates. */
    boolean isSettled() {
        return !site.isCluster()
                || site.hosts.stream()
                        .map(host -> host.get("/v1/cluster").body())
                        .allMatch(status ->
                                status.path("quorum").asBoolean(false)
                                        && status.path("migrations").isEmpty()
                                        && status.path("nodes")
                                                .valueStream()
                                                .allMatch(node ->
                                                        node.path("reachable").asBoolean()
                                                                && !node.has("problem")));
    }

    /** Compares the VMs, their volumes and the snapshots. */
    void vms() throws IOException, InterruptedException {
        if (!(witness().orElse(null) instanceof Host host)) {
            return;
        }
        Map<String, JsonNode> listed = new LinkedHashMap<>();
        persistent(
                site.isCluster() ? patience : RACE,
                () -> {
                    Reply reply = host.get("/v1/vms?all=true");
                    listed.clear();
                    reply.body()
                            .valueStream()
                            .filter(each -> each.has("id"))
                            .forEach(each -> listed.put(each.path("id").asString(), each));
                    return site.isCalm() ? compare(host, reply, listed) : List.of();
                });
        model.accept(listed, site.isCalm());
    }

    private List<Violation> compare(Host host, Reply reply, Map<String, JsonNode> listed) {
        if (!reply.ok()) {
            return List.of(new Violation(Rule.NO_RECOVERY, "the list of VMs: " + reply));
        }
        List<Violation> found = model.compare(listed);
        listed.forEach((id, entry) -> {
            if (Set.of("damaged", "unknown", "migrating")
                    .contains(entry.path("state").asString())) {
                found.add(new Violation(Rule.NO_RECOVERY, "a VM stays " + entry));
            } else if (model.vms.get(id) instanceof Vm vm) {
                compareData(vm, site.host(entry.path("node").asString("")), found);
            }
        });
        if (!model.snapshots.isEmpty()) {
            Set<String> missing = new TreeSet<>(model.snapshots.keySet());
            for (JsonNode snapshot : host.get("/v1/snapshots").body()) {
                if (!snapshot.has("damaged")) {
                    String name = snapshot.path("name").asString("");
                    missing.remove(name);
                    if (model.snapshots.get(name) instanceof Vm vm
                            && listed.get(vm.id) instanceof JsonNode owner
                            && !owner.path("name").equals(snapshot.path("vm"))) {
                        found.add(
                                new Violation(
                                        Rule.WRONG_VM, "%s is of %s".formatted(snapshot, vm)));
                    }
                }
            }
            missing.forEach(name -> found.add(new Violation(Rule.SNAPSHOT_LOST, name)));
        }
        return found;
    }

    private static void compareData(Vm vm, Host host, List<Violation> found) {
        for (Vm.Mount mount : vm.mounts.values()) {
            Volume volume = mount.volume();
            long value = VolumeData.read(host, volume.name, volume.disk);
            if (!volume.current().contains(value)) {
                String detail = "%s of %s on %s has %d, not one of %s";
                found.add(
                        new Violation(
                                Rule.DATA_LOST,
                                detail.formatted(
                                        volume.name, vm, host.name, value, volume.current())));
            }
        }
    }

    /** Compares the backups in a place, if it can be read. */
    void place(Place place) throws IOException, InterruptedException {
        Shelf shelf = model.shelf(place);
        if (!shelf.used
                || !site.storage(place).isReadable()
                || !(witness().orElse(null) instanceof Host host)) {
            return;
        }
        Instant requested = Instant.now();
        String path = "/v1/backups?place=" + site.storage(place).location();
        Set<String> listed = new HashSet<>();
        persistent(RACE, () -> compare(shelf, host.get(path), listed));
        shelf.accept(listed, requested);
    }

    private List<Violation> compare(Shelf shelf, Reply reply, Set<String> listed) {
        if (!reply.ok()) {
            listed.addAll(shelf.backups.keySet());
            return List.of(new Violation(Rule.BACKUP_LOST, "the place cannot be listed: " + reply));
        }
        listed.clear();
        List<Violation> found = new ArrayList<>();
        for (JsonNode entry : reply.body()) {
            String name = entry.path("name").asString();
            listed.add(name);
            // A writer withdraws an attempt whose packs were deleted meanwhile.
            if (entry.has("taken") && (shelf.suspect || !entry.has("damaged"))) {
                shelf.backups.computeIfAbsent(name, _ -> discovered(entry));
            }
            // A member learns of a rename on another a little later.
            if (!site.isCluster() && site.isCalm() && entry.has("vm")) {
                model.compareOwner(entry, model.vms.get(entry.path("id").asString()))
                        .ifPresent(found::add);
            }
            if (entry.has("damaged") && !shelf.suspect) {
                Rule rule = shelf.repaired ? Rule.DAMAGE_OUTDATED : Rule.BACKUP_DAMAGED;
                found.add(new Violation(rule, name + " is listed with " + entry.path("damaged")));
            }
        }
        Instant latest = site.clocks.latest(shelf.compared.minus(Shelf.TURN));
        shelf.lost(listed, latest)
                .forEach(name -> found.add(new Violation(Rule.BACKUP_LOST, name)));
        return found;
    }

    /** Describes a backup of a schedule, or of a request that had no reply. */
    private Backup discovered(JsonNode entry) {
        Instant taken = site.clocks.when(Instant.parse(entry.path("taken").asString()));
        Backup backup =
                new Backup(
                        entry,
                        model.vms.get(entry.path("id").asString()),
                        taken.minus(Shelf.TURN),
                        taken);
        backup.attempted = taken.minus(Shelf.TURN);
        return backup;
    }
}
