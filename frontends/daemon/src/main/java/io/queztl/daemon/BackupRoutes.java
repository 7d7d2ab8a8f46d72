package io.queztl.daemon;

import io.queztl.api.access.Role;
import io.queztl.api.backup.BackupInfo;
import io.queztl.api.backup.BackupPath;
import io.queztl.api.backup.BackupPlace;
import io.queztl.api.backup.BackupService;
import io.queztl.api.backup.RestoreRequest;
import io.queztl.api.backup.Retention;
import io.queztl.api.backup.RetentionChange;
import io.queztl.api.backup.VmSelection;
import io.queztl.api.control.StreamOutput;
import io.queztl.api.control.VmStream;
import io.queztl.api.rpc.RpcJson;
import io.queztl.api.task.TaskInfo;
import io.queztl.api.task.Warnings;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.json.JsonObject;
import io.queztl.base.json.RecordJson;
import io.queztl.images.tree.TarReader;
import io.queztl.store.backup.KnownPlaces;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** {@code /v1/backups}, and the routes that back a VM or the cluster up. */
final class BackupRoutes {
    /** How many names a summary lists. */
    private static final int NAMED = 8;

    private final RecordJson json;
    private final Tasks tasks;

    private BackupRoutes(Home home, Tasks tasks) {
        this.tasks = tasks;
        json = RpcJson.of(home);
    }

    static void addTo(Router router, Home home, Tasks tasks) {
        BackupRoutes all = new BackupRoutes(home, tasks);
        router.add(Role.ADMIN, "POST", "/v1/vms/{vm}/backup", all::create);
        router.add(Role.ADMIN, "POST", "/v1/cluster/backup", all::createOfCluster);
        router.add(Role.ADMIN, "GET", "/v1/backups", all::list);
        router.add(Role.ADMIN, "POST", "/v1/backups/verify", all::verify);
        router.add(Role.ADMIN, "POST", "/v1/backups/prune", all::prune);
        router.add(Role.ADMIN, "DELETE", "/v1/backups/{backup}", all::remove);
        router.add(Role.ADMIN, "POST", "/v1/backups/{backup}/restore", all::restore);
        router.add(Role.ADMIN, "POST", "/v1/backups", all::createAll);
        router.add(Role.ADMIN, "POST", "/v1/backups/init", all::init);
        router.add(Role.ADMIN, "POST", "/v1/backups/restore", all::restoreAll);
        router.add(Role.ADMIN, "POST", "/v1/backups/{backup}/restore-volume", all::restoreVolume);
        router.add(Role.ADMIN, "GET", "/v1/backups/{backup}/files", all::files);
        router.add(Role.ADMIN, "GET", "/v1/backups/{backup}/archive", all::extract);
        router.add(Role.ADMIN, "GET", "/v1/backups/{backup}/file", all::file);
        router.add(
                Role.ADMIN,
                "GET",
                "/v1/backup-places",
                exchange -> exchange.json(200, KnownPlaces.read(home).places()));
        router.add(Role.ADMIN, "PUT", "/v1/backups/{backup}/protection", all::protect);
        router.add(Role.ADMIN, "DELETE", "/v1/backups/{backup}/protection", all::unprotect);
        BackupScheduleRoutes.addTo(router, home);
    }

    /** restic gets its password from the daemon's environment. */
    static BackupPlace place(@Nullable String location) {
        return new BackupPlace(Objects.requireNonNullElse(location, ""), Map.of());
    }

    static VmSelection selection(JsonObject body) {
        return new VmSelection(
                body.texts("vms"), body.texts("labels"), body.flag("all"), body.flag("cluster"));
    }

    private static @Nullable Integer count(JsonObject keep, String name) {
        return keep.get(name) == null ? null : (int) keep.number(name, 0, Integer.MAX_VALUE, 0);
    }

    static RetentionChange retention(@Nullable Object given) {
        JsonObject keep = JsonObject.tracked(given);
        RetentionChange retention =
                new RetentionChange(
                        count(keep, "last"),
                        count(keep, "daily"),
                        count(keep, "weekly"),
                        count(keep, "monthly"));
        keep.finish();
        return retention;
    }

    private List<?> array(List<? extends Record> records) {
        return records.stream().map(json::write).toList();
    }

    private void create(Exchange exchange) throws Problem, IOException, InterruptedException {
        String vm = exchange.node().resolve(exchange.path("vm")).key();
        JsonObject body = exchange.requiredBody();
        BackupPlace place = place(body.requiredText("place"));
        boolean full = body.flag("full");
        body.finish();
        tasks.start(
                exchange,
                "backup",
                vm,
                progress ->
                        created(
                                exchange.node().backups().create(vm, place, full, progress),
                                place));
    }

    private Outcome created(BackupInfo backup, BackupPlace place) {
        return Outcome.done(
                json.write(backup), "created backup %s in %s.".formatted(backup.name(), place));
    }

    private void createOfCluster(Exchange exchange)
            throws Problem, IOException, InterruptedException {
        JsonObject body = exchange.requiredBody();
        BackupPlace place = place(body.requiredText("place"));
        body.finish();
        tasks.startWithoutVm(
                exchange,
                "backup",
                "(cluster)",
                _ -> created(exchange.node().backups().createOfCluster(place), place));
    }

    private void list(Exchange exchange) throws IOException, InterruptedException {
        exchange.json(200, array(exchange.node().backups().list(place(exchange.query("place")))));
    }

    private void verify(Exchange exchange) throws Problem, IOException, InterruptedException {
        JsonObject body = exchange.requiredBody();
        BackupPlace place = place(body.requiredText("place"));
        List<String> names = body.texts("backups");
        body.finish();
        tasks.startWithoutVm(
                exchange,
                "verify backups",
                names.isEmpty() ? place.toString() : listed(names),
                _ -> verified(exchange.node().backups().verify(names, place)));
    }

    private Outcome verified(List<BackupInfo> backups) {
        Map<String, ?> result = Map.of("backups", array(backups));
        List<String> damage =
                backups.stream()
                        .filter(each -> each.damaged() != null)
                        .map(each -> "%s is damaged: %s.".formatted(each.name(), each.damaged()))
                        .toList();
        if (!damage.isEmpty()) {
            return Outcome.shortOf(
                    TaskInfo.FAILED, result, new Problem(422, String.join(" ", damage)));
        }
        return Outcome.done(
                result,
                backups.size() == 1
                        ? "%s is intact.".formatted(backups.getFirst().name())
                        : "all %d backups are intact.".formatted(backups.size()));
    }

    private static String listed(List<String> names) {
        if (names.size() > NAMED) {
            return "%s and %d more"
                    .formatted(listed(names.subList(0, NAMED)), names.size() - NAMED);
        }
        return names.isEmpty() ? "nothing" : String.join(", ", names);
    }

    private void prune(Exchange exchange) throws Problem, IOException, InterruptedException {
        JsonObject body = exchange.requiredBody();
        BackupPlace place = place(body.requiredText("place"));
        String vm = body.textOrNull("vm");
        Retention keep = retention(body.get("keep")).over(null);
        boolean dryRun = body.flag("dryRun");
        body.finish();
        tasks.startWithoutVm(
                exchange,
                dryRun ? "check prune" : "prune backups",
                place.toString(),
                progress -> {
                    List<String> deleted =
                            exchange.node().backups().prune(vm, place, keep, dryRun, progress);
                    return Outcome.done(
                            Map.of("deleted", deleted),
                            "%s %s."
                                    .formatted(
                                            dryRun ? "would delete" : "deleted", listed(deleted)));
                });
    }

    private void remove(Exchange exchange) throws Problem, IOException, InterruptedException {
        BackupPlace place = place(exchange.query("place"));
        List<String> names = List.of(exchange.path("backup"));
        tasks.startWithoutVm(
                exchange,
                "delete backup",
                listed(names),
                progress -> {
                    exchange.node().backups().remove(names, place, progress);
                    return Outcome.done(
                            Map.of("deleted", names), "deleted %s.".formatted(listed(names)));
                });
    }

    private void restore(Exchange exchange) throws Problem, IOException, InterruptedException {
        String backup = exchange.path("backup");
        JsonObject body = exchange.requiredBody();
        BackupPlace place = place(body.requiredText("place"));
        RestoreRequest request =
                new RestoreRequest(
                        List.of(backup),
                        List.of(),
                        false,
                        null,
                        body.textOrNull("name"),
                        null,
                        false,
                        false,
                        body.flag("hostAccess"));
        body.finish();
        tasks.startWithoutVm(
                exchange,
                "restore backup",
                backup,
                progress -> {
                    List<String> vms =
                            exchange.node().backups().restoreAll(request, place, progress);
                    return restored(vms.isEmpty() ? null : Map.of("vm", vms.getFirst()), vms);
                });
    }

    private static Outcome restored(@Nullable Object result, List<String> vms) {
        return Outcome.done(
                result,
                "restored %s."
                        .formatted(vms.isEmpty() ? "the cluster's configuration" : listed(vms)));
    }

    private void createAll(Exchange exchange) throws Problem, IOException, InterruptedException {
        JsonObject body = exchange.requiredBody();
        BackupPlace place = place(body.requiredText("place"));
        VmSelection selection = selection(body);
        boolean full = body.flag("full");
        body.finish();
        tasks.startWithoutVm(
                exchange,
                "backup",
                selection.toString(),
                progress -> {
                    List<BackupInfo> taken = new ArrayList<>();
                    try {
                        exchange.node()
                                .backups()
                                .createAll(selection, place, full, taken::add, progress);
                    } catch (CommandException e) {
                        if (!taken.isEmpty()) {
                            Warnings.to(progress).accept("created only " + names(taken));
                        }
                        throw e;
                    }
                    return Outcome.done(
                            Map.of("backups", array(taken)),
                            "created %s in %s.".formatted(names(taken), place));
                });
    }

    private static String names(List<BackupInfo> backups) {
        return listed(backups.stream().map(BackupInfo::name).toList());
    }

    private void init(Exchange exchange) throws Problem, IOException, InterruptedException {
        JsonObject body = exchange.requiredBody();
        BackupPlace place = place(body.requiredText("place"));
        body.finish();
        exchange.node().backups().init(place);
        exchange.noContent();
    }

    private void restoreAll(Exchange exchange) throws Problem, IOException, InterruptedException {
        JsonObject body = exchange.requiredBody();
        BackupPlace place = place(body.requiredText("place"));
        RestoreRequest request =
                new RestoreRequest(
                        body.texts("backups"),
                        body.texts("labels"),
                        body.flag("all"),
                        RestoreRequest.time(body.textOrNull("before")),
                        body.textOrNull("name"),
                        body.textOrNull("suffix"),
                        body.flag("useVolumes"),
                        body.flag("start"),
                        body.flag("hostAccess"));
        body.finish();
        tasks.startWithoutVm(
                exchange,
                "restore backups",
                request.toString(),
                progress -> {
                    List<String> vms =
                            exchange.node().backups().restoreAll(request, place, progress);
                    return restored(Map.of("vms", vms), vms);
                });
    }

    private void restoreVolume(Exchange exchange)
            throws Problem, IOException, InterruptedException {
        String backup = exchange.path("backup");
        JsonObject body = exchange.requiredBody();
        BackupPlace place = place(body.requiredText("place"));
        String volume = body.requiredText("volume");
        String name = body.textOrNull("name");
        body.finish();
        BackupService backups = exchange.node().backups();
        tasks.startWithoutVm(
                exchange,
                "restore volume",
                volume,
                progress -> {
                    String made = backups.restoreVolume(backup, place, volume, name, progress);
                    return Outcome.done(
                            Map.of("volume", made), "restored volume %s.".formatted(made));
                });
    }

    private static BackupPath path(Exchange exchange) {
        return new BackupPath(
                exchange.path("backup"),
                exchange.query("source"),
                Objects.requireNonNullElse(exchange.query("path"), "/"));
    }

    private void files(Exchange exchange) throws Problem, IOException, InterruptedException {
        BackupPlace place = place(exchange.query("place"));
        boolean recursive = exchange.flag("recursive");
        exchange.json(
                200, array(exchange.node().backups().files(path(exchange), place, recursive)));
    }

    /** A failure after the first byte breaks the connection, so no part passes for the whole. */
    private void extract(Exchange exchange) throws IOException, InterruptedException {
        BackupPlace place = place(exchange.query("place"));
        try (VmStream archive = exchange.node().backups().extract(path(exchange), place)) {
            OutputStream out = exchange.stream("application/x-tar");
            try {
                archive.copyTo(out, OutputStream.nullOutputStream(), () -> true);
            } catch (IOException e) {
                exchange.callback().failed(e);
                return;
            }
            out.close();
            exchange.callback().succeeded();
        }
    }

    private void file(Exchange exchange) throws IOException, InterruptedException {
        BackupPlace place = place(exchange.query("place"));
        try (VmStream archive = exchange.node().backups().extract(path(exchange), place)) {
            TarReader.read(
                    new StreamOutput(archive, OutputStream.nullOutputStream()),
                    new SingleFile(exchange));
            exchange.callback().succeeded();
        }
    }

    private void protect(Exchange exchange) throws IOException, InterruptedException {
        exchange.node()
                .backups()
                .protect(List.of(exchange.path("backup")), place(exchange.query("place")));
        exchange.noContent();
    }

    private void unprotect(Exchange exchange) throws IOException, InterruptedException {
        exchange.node()
                .backups()
                .unprotect(List.of(exchange.path("backup")), place(exchange.query("place")));
        exchange.noContent();
    }
}
