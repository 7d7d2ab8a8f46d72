package io.queztl.cluster.backup;

import io.queztl.api.backup.RestoreRequest;
import io.queztl.api.backup.VmSelection;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.group.MemberDefinitions;
import io.queztl.linux.Log;
import io.queztl.store.backup.DamagedBackupException;
import io.queztl.store.backup.Manifest;
import io.queztl.store.backup.Repository;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Finds the backups that a request means.
 *
 * @param vms the names of the VMs that exist, by id
 */
record BackupChoice(
        Repository repository, Map<String, String> vms, Instant now, Consumer<String> warnings) {
    /** A backup that is older than the newest of its set by this may be of a VM that is gone. */
    private static final Duration STRAGGLER = Duration.ofDays(2);

    /** Clocks differ a little; beyond this, the one that dated a backup was wrong. */
    private static final Duration FUTURE = Duration.ofDays(1);

    /**
     * Returns the backups of a request, the newest first.
     *
     * @param cluster whether {@code all} includes the cluster's
     */
    List<Chosen> of(RestoreRequest request, boolean cluster) throws IOException {
        for (int listing = 1; ; listing++) {
            List<String> listed = repository.names();
            try {
                return choose(request, cluster);
            } catch (IOException | CommandException e) {
                // A retention may have replaced the newest backup of a VM before it was held.
                repository.refresh();
                if (listing == Repository.LISTINGS || listed.stream().allMatch(repository::has)) {
                    throw e;
                }
            }
        }
    }

    private List<Chosen> choose(RestoreRequest request, boolean cluster) throws IOException {
        Map<String, List<String>> bySubject = new TreeMap<>();
        for (String name : repository.names()) {
            if (request.before() == null || !Repository.isAfter(name, request.before())) {
                bySubject
                        .computeIfAbsent(Repository.subject(name), _ -> new ArrayList<>())
                        .add(name);
            }
        }
        Map<String, Chosen> byId = new LinkedHashMap<>();
        boolean guessed = request.all() || !request.labels().isEmpty();
        if (guessed) {
            for (List<String> names : bySubject.values()) {
                newest(names, request, cluster)
                        .forEach(each ->
                                byId.merge(
                                        each.manifest().id(),
                                        each,
                                        (a, b) -> a.taken().isAfter(b.taken()) ? a : b));
            }
        }
        List<Chosen> all = new ArrayList<>();
        for (String given : request.backups()) {
            Chosen found = repository.has(given) ? null : ofVm(given, bySubject);
            guessed |= found != null;
            if (found == null) {
                repository.require(given);
                found = read(given);
            }
            all.add(found);
            byId.remove(all.getLast().manifest().id());
        }
        all.addAll(byId.values());
        if (guessed && !repository.unreadable().isEmpty()) {
            warnings.accept(
                    "%s cannot be read, and may be a newer backup"
                            .formatted(String.join(", ", repository.unreadable())));
        }
        if (all.isEmpty()) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "no backup in that place matches %s; 'queztl backup ls' lists them."
                            .formatted(request));
        }
        all.sort(Comparator.comparing(Chosen::taken).reversed());
        for (Chosen each : byId.values()) {
            if (each.taken().plus(STRAGGLER).isBefore(all.getFirst().taken())) {
                warnings.accept(
                        "backup '%s' is days older than the others, and may be of a deleted VM"
                                .formatted(each.name()));
            }
        }
        repository.hold(all.stream().map(Chosen::name).toList(), warnings);
        return all;
    }

    /** Returns one backup, which may be given by its VM's name. */
    Chosen of(String backup) throws IOException {
        return of(RestoreRequest.of(backup, null), false).getFirst();
    }

    /** Returns the id of the VM that has a name now; null if none has. */
    static @Nullable String idOf(String name, Map<String, String> vms) {
        return vms.keySet().stream().filter(id -> name.equals(vms.get(id))).findAny().orElse(null);
    }

    private Chosen read(String name) throws IOException {
        Manifest manifest = repository.manifest(name);
        return new Chosen(name, manifest, manifest.vm() instanceof Manifest.Vm vm ? vm.name() : "");
    }

    /**
     * Returns the newest backup of the VM that has a name, under whatever name it was taken. If
     * there is none, the name means the last VM that was backed up under it.
     */
    private @Nullable Chosen ofVm(String vm, Map<String, List<String>> bySubject)
            throws IOException {
        String id = idOf(vm, vms);
        if (id != null && ofId(id, vm, bySubject) instanceof Chosen own) {
            return own;
        }
        if (!(bySubject.get(vm) instanceof List<String> names)) {
            return null;
        }
        Chosen earlier = read(plausible(names).getLast());
        if (id != null && vms.get(earlier.manifest().id()) instanceof String renamed) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "VM '%s' has no backup in that place: '%s' is of the VM that is now named '%s'; give that name, or the backup's."
                            .formatted(vm, earlier.name(), renamed));
        }
        if (id != null) {
            warnings.accept(
                    "backup '%s' is of an earlier VM named '%s'".formatted(earlier.name(), vm));
        }
        return earlier;
    }

    private @Nullable Chosen ofId(String id, String vm, Map<String, List<String>> bySubject)
            throws IOException {
        List<String> names = new ArrayList<>();
        bySubject.forEach(
                (subject, all) -> names.addAll(subject.equals(vm) ? plausible(all) : past(all)));
        names.sort(Comparator.comparing(Repository::time).reversed());
        for (String name : names) {
            try {
                Manifest manifest = repository.manifest(name);
                if (manifest.id().equals(id)) {
                    return new Chosen(name, manifest, vm);
                }
            } catch (IOException e) {
                if (Repository.subject(name).equals(vm)) {
                    throw e;
                }
                Log.debug(BackupChoice.class, "a backup that was taken under another name", e);
            }
        }
        return null;
    }

    private List<String> past(List<String> names) {
        return names.stream().filter(name -> !Repository.isAfter(name, now.plus(FUTURE))).toList();
    }

    /** Leaves out those that are dated in the future, unless all are. */
    private List<String> plausible(List<String> names) {
        List<String> past = past(names);
        if (!past.isEmpty() && past.size() < names.size()) {
            warnings.accept(
                    "backup '%s' is dated in the future, and is passed over"
                            .formatted(names.getLast()));
        }
        return past.isEmpty() ? names : past;
    }

    /** Returns the newest readable one of a subject's backups, if the request selects it. */
    private List<Chosen> newest(List<String> names, RestoreRequest request, boolean cluster)
            throws IOException {
        for (String name : plausible(names).reversed()) {
            Manifest manifest;
            try {
                manifest = repository.manifest(name);
            } catch (DamagedBackupException e) {
                warnings.accept("backup '%s' is passed over: %s".formatted(name, e.getMessage()));
                continue;
            }
            boolean selected =
                    manifest.vm() instanceof Manifest.Vm vm
                            ? (request.all()
                                            && !MemberDefinitions.isOwned(
                                                    manifest.id(), vm.metadata().labels()))
                                    || VmSelection.matches(request.labels(), vm.metadata().labels())
                            : request.all() && cluster;
            String vmName =
                    vms.getOrDefault(
                            manifest.id(),
                            manifest.vm() instanceof Manifest.Vm vm ? vm.name() : "");
            return selected ? List.of(new Chosen(name, manifest, vmName)) : List.of();
        }
        return List.of();
    }
}
