package io.queztl.cluster.backup;

import io.queztl.api.backup.RestoreRequest;
import io.queztl.api.backup.VmSelection;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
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

/** A backup that a request has chosen, and that nothing deletes while its place is open. */
record Chosen(String name, Manifest manifest) {
    /** A backup that is older than the newest of its set by this may be of a VM that is gone. */
    private static final Duration STRAGGLER = Duration.ofDays(2);

    /** Clocks differ a little; beyond this, the one that dated a backup was wrong. */
    private static final Duration FUTURE = Duration.ofDays(1);

    /**
     * Returns the backups of a request, the newest first.
     *
     * @param cluster whether {@code all} includes the cluster's
     */
    static List<Chosen> of(
            Repository repository,
            RestoreRequest request,
            boolean cluster,
            Instant now,
            Consumer<String> warnings)
            throws IOException {
        for (int listing = 1; ; listing++) {
            List<String> listed = repository.names();
            try {
                return choose(repository, request, cluster, now, warnings);
            } catch (IOException | CommandException e) {
                // A retention may have replaced the newest backup of a VM before it was held.
                repository.refresh();
                if (listing == Repository.LISTINGS || listed.stream().allMatch(repository::has)) {
                    throw e;
                }
            }
        }
    }

    private static List<Chosen> choose(
            Repository repository,
            RestoreRequest request,
            boolean cluster,
            Instant now,
            Consumer<String> warnings)
            throws IOException {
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
                newest(repository, names, now, request, cluster, warnings)
                        .forEach(each ->
                                byId.merge(
                                        each.manifest.id(),
                                        each,
                                        (a, b) -> a.taken().isAfter(b.taken()) ? a : b));
            }
        }
        List<Chosen> all = new ArrayList<>();
        for (String given : request.backups()) {
            String name = given;
            if (!repository.has(given) && bySubject.get(given) instanceof List<String> names) {
                name = plausible(names, now, warnings).getLast();
                guessed = true;
            }
            repository.require(name);
            all.add(new Chosen(name, repository.manifest(name)));
            byId.remove(all.getLast().manifest.id());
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
                                .formatted(each.name));
            }
        }
        repository.hold(all.stream().map(Chosen::name).toList(), warnings);
        return all;
    }

    /** Returns one backup, which may be given by its VM's name. */
    static Chosen of(Repository repository, String backup, Instant now, Consumer<String> warnings)
            throws IOException {
        return of(repository, RestoreRequest.of(backup, null), false, now, warnings).getFirst();
    }

    /** Leaves out those that are dated in the future, unless all are. */
    private static List<String> plausible(
            List<String> names, Instant now, Consumer<String> warnings) {
        List<String> past =
                names.stream().filter(name -> !Repository.isAfter(name, now.plus(FUTURE))).toList();
        if (!past.isEmpty() && past.size() < names.size()) {
            warnings.accept(
                    "backup '%s' is dated in the future, and is passed over"
                            .formatted(names.getLast()));
        }
        return past.isEmpty() ? names : past;
    }

    /** Returns the newest readable one of a subject's backups, if the request selects it. */
    private static List<Chosen> newest(
            Repository repository,
            List<String> names,
            Instant now,
            RestoreRequest request,
            boolean cluster,
            Consumer<String> warnings)
            throws IOException {
        for (String name : plausible(names, now, warnings).reversed()) {
            Manifest manifest;
            try {
                manifest = repository.manifest(name);
            } catch (DamagedBackupException e) {
                warnings.accept("backup '%s' is passed over: %s".formatted(name, e.getMessage()));
                continue;
            }
            boolean selected =
                    manifest.vm() instanceof Manifest.Vm vm
                            ? request.all()
                                    || VmSelection.matches(request.labels(), vm.metadata().labels())
                            : request.all() && cluster;
            return selected ? List.of(new Chosen(name, manifest)) : List.of();
        }
        return List.of();
    }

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
