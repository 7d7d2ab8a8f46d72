package io.queztl.e2e.operation;

import io.queztl.api.access.Role;
import java.io.IOException;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** Restores backups, and compares the data, sharing and names with those that the backups had. */
final class Restoration {
    private final Session session;
    private final Model model;
    private final Place place;

    Restoration(Session session, Place place) {
        this.session = session;
        this.place = place;
        model = session.model;
    }

    /** Restores a VM under a name; null for its own. */
    void one(Backup backup, @Nullable String name) throws IOException, InterruptedException {
        String wanted = Objects.requireNonNullElse(name, backup.vm);
        boolean copy =
                !wanted.equals(backup.vm)
                        && model.existing().stream()
                                .anyMatch(
                                        vm -> vm.id.equals(backup.id) || vm.name.equals(backup.vm));
        boolean possible = model.named(wanted) == null && (copy || isPortFree(backup));
        Map<String, Object> body = new TreeMap<>(name == null ? Map.of() : Map.of("name", name));
        if (send("/v1/backups/" + backup.name + "/restore", body, possible).ok()) {
            compare(backup, wanted, copy, new HashMap<>());
        }
    }

    /** Restores VMs by one request. */
    void together(List<Backup> backups, boolean start) throws IOException, InterruptedException {
        long ports =
                backups.stream()
                        .map(Restoration::port)
                        .filter(port -> port != 0)
                        .distinct()
                        .count();
        boolean possible =
                backups.stream().allMatch(each -> model.named(each.vm) == null && isPortFree(each))
                        && backups.stream().filter(each -> port(each) != 0).count() == ports;
        List<String> names = backups.stream().map(each -> each.name).toList();
        Map<String, Object> body = new TreeMap<>(Map.of("backups", names, "start", start));
        if (!send("/v1/backups/restore", body, possible).ok()) {
            return;
        }
        Map<Volume, Volume> restored = new HashMap<>();
        Comparator<Backup> age = Comparator.comparing(each -> each.taken);
        for (Backup backup : backups.stream().sorted(age.reversed()).toList()) {
            if (compare(backup, backup.vm, false, restored) instanceof Vm vm
                    && start
                    && session.isUndisturbed(place)) {
                boolean wanted = !backup.stopped || backups.size() == 1;
                if (wanted == vm.isStopped()) {
                    model.violated(
                            wanted ? Rule.RESTORE_REFUSED : Rule.RESTORED_RUNNING,
                            "%s is %s",
                            vm,
                            vm.state);
                }
            }
        }
    }

    /** Restores one of a backup's volumes under a new name. */
    void volume(Backup backup) throws IOException, InterruptedException {
        for (Backup.Content content : backup.volumes.values()) {
            String name = "alone" + model.number();
            Map<String, Object> body =
                    new TreeMap<>(Map.of("volume", content.volume().name, "name", name));
            String path = "/v1/backups/" + backup.name + "/restore-volume";
            if (send(path, body, content.certain()).ok()
                    && session.host.isOn()
                    && !session.site.drained) {
                read(backup, session.host, name, content.volume().disk, content.values());
            }
        }
    }

    /** Returns the port of a backup's VM; -1 if it is unknown. */
    private static int port(Backup backup) {
        return backup.source instanceof Vm vm && vm.kind != null ? vm.port : -1;
    }

    private boolean isPortFree(Backup backup) {
        int port = port(backup);
        return port == 0
                || (port > 0
                        && model.existing().stream()
                                .allMatch(vm -> vm.kind != null && vm.port != port));
    }

    /**
     * @param possible whether the names and ports that it needs are free
     */
    private Reply send(String path, Map<String, Object> body, boolean possible)
            throws IOException, InterruptedException {
        body.put("place", session.location(place));
        Reply reply = session.ask(Role.ADMIN, "POST", path, body);
        if (reply.status() == Reply.DAMAGED) {
            if (session.isCalm(place) && !model.shelf(place).suspect) {
                model.violated(Rule.BACKUP_DAMAGED, "%s: %s", path, reply);
            }
        } else if (!reply.ok()
                && reply.status() != Reply.NOT_FOUND // the next listing judges that
                && possible
                && session.isUndisturbed(place)
                && !session.site.drained
                && !session.isBusy(reply)) {
            model.violated(Rule.RESTORE_REFUSED, "%s: %s", path, reply);
        }
        return reply;
    }

    /**
     * Adds a restored VM to the model, and returns it; null if it is hidden or of an unknown kind.
     *
     * @param restored what the same request has made of other backups' volumes
     */
    private @Nullable Vm compare(
            Backup backup, String name, boolean copy, Map<Volume, Volume> restored) {
        Reply details = session.host.get("/v1/vms/" + name);
        if (details.status() == Reply.NOT_FOUND) {
            model.violated(Rule.RESTORED_NAMES, "%s has not become VM '%s'", backup.name, name);
        }
        if (!details.ok()) {
            return null;
        }
        if (!(backup.source instanceof Vm source) || source.kind == null) {
            model.add(details.body(), null);
            return null;
        }
        // Restores that the model does not know may have made volumes that this one shares.
        boolean exact =
                session.alone && model.existing().stream().allMatch(each -> each.kind != null);
        Vm vm = model.add(details.body(), source.kind);
        JsonNode spec = details.body().path("spec");
        compareNames(backup, vm, spec.path("devices").toString(), copy);
        Map<String, String> volumes = Vms.volumes(spec);
        backup.volumes.forEach((tag, content) -> {
            if (volumes.get(tag) instanceof String actual) {
                Volume volume = compareVolume(backup, vm, content, actual, restored, exact);
                restored.put(content.volume(), volume);
                vm.mounts.put(tag, new Vm.Mount(volume, Instant.MIN));
            } else if (content.certain()) {
                model.violated(Rule.RESTORED_DATA, "%s lacks its volume %s", vm, tag);
            }
        });
        return vm;
    }

    private void compareNames(Backup backup, Vm vm, String devices, boolean copy) {
        int port = port(backup);
        boolean published = port != 0 && devices.contains(":" + port);
        boolean aliased =
                devices.contains(Vms.alias(port)) && devices.contains("\"" + Vms.NETWORK + "\"");
        vm.port = published ? port : 0;
        // Whether the original exists can change meanwhile.
        boolean known = vm.name.equals(backup.vm) || (session.alone && session.calm);
        if (port != 0 && known && (published == copy || aliased == copy)) {
            model.violated(
                    Rule.RESTORED_NAMES,
                    copy
                            ? "the copy %s has its original's port or network"
                            : "%s lacks its port or alias",
                    vm);
        }
    }

    private Volume compareVolume(
            Backup backup,
            Vm vm,
            Backup.Content content,
            String actual,
            Map<Volume, Volume> restored,
            boolean exact) {
        Volume source = content.volume();
        boolean ownName = vm.name.equals(backup.vm);
        List<Volume> shareable =
                restored.get(source) instanceof Volume same
                        ? List.of(same)
                        : model.volumes(vm.node)
                                .filter(each ->
                                        ownName
                                                && each.origin instanceof Volume.Origin origin
                                                && origin.volume().equals(source))
                                .toList();
        if (model.volumes(vm.node).filter(each -> each.name.equals(actual)).findFirst().orElse(null)
                instanceof Volume existing) {
            if (!shareable.contains(existing)) {
                model.violated(Rule.RESTORED_SHARING, "%s has got %s of another VM", vm, actual);
            }
            return existing;
        }
        if (exact
                && shareable.stream()
                        .anyMatch(each ->
                                each.origin instanceof Volume.Origin origin
                                        && !origin.vm().equals(backup.vm))) {
            model.violated(
                    Rule.RESTORED_SHARING,
                    "%s has %s, and no longer shares %s",
                    vm,
                    actual,
                    source.name);
        }
        if (!actual.equals(source.name) && !actual.startsWith(source.name + "-restored-")) {
            model.violated(Rule.RESTORED_NAMES, "%s has come back as %s", source.name, actual);
        }
        Set<Long> values = exact || !ownName ? content.values() : source.since(Instant.MIN);
        long value = read(backup, session.site.host(vm.node), actual, source.disk, values);
        return new Volume(
                actual, source.disk, value, ownName ? new Volume.Origin(source, backup.vm) : null);
    }

    private long read(Backup backup, Host host, String volume, boolean disk, Set<Long> expected) {
        long value = VolumeData.read(host, volume, disk);
        if (!expected.contains(value)) {
            model.violated(
                    Rule.RESTORED_DATA,
                    "%s from %s has %d, not one of %s",
                    volume,
                    backup.name,
                    value,
                    expected);
        }
        return value;
    }
}
