package io.queztl.daemon;

import io.queztl.api.access.Role;
import io.queztl.api.backup.BackupPlace;
import io.queztl.api.backup.BackupSchedule;
import io.queztl.api.backup.Retention;
import io.queztl.api.rpc.RpcJson;
import io.queztl.base.files.Home;
import io.queztl.base.json.JsonObject;
import io.queztl.base.json.RecordJson;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;

/** {@code /v1/backups}, and the routes that back a VM or the cluster up. */
final class BackupRoutes {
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
        router.add(Role.VIEWER, "GET", "/v1/backup-schedules", all::schedules);
        router.add(Role.ADMIN, "PUT", "/v1/vms/{vm}/backup-schedule", all::schedule);
        router.add(Role.ADMIN, "DELETE", "/v1/vms/{vm}/backup-schedule", all::unschedule);
    }

    /** restic gets its password from the daemon's environment. */
    private static BackupPlace place(@Nullable String location) {
        return new BackupPlace(Objects.requireNonNullElse(location, ""), Map.of());
    }

    private static Retention retention(@Nullable Object given) {
        JsonObject keep = JsonObject.tracked(given);
        ToIntFunction<String> count = name -> (int) keep.number(name, 0, Integer.MAX_VALUE, 0);
        Retention retention =
                new Retention(
                        count.applyAsInt("last"),
                        count.applyAsInt("daily"),
                        count.applyAsInt("weekly"),
                        count.applyAsInt("monthly"));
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
                        json.write(exchange.node().backups().create(vm, place, full, progress)));
    }

    private void createOfCluster(Exchange exchange)
            throws Problem, IOException, InterruptedException {
        JsonObject body = exchange.requiredBody();
        BackupPlace place = place(body.requiredText("place"));
        body.finish();
        tasks.start(
                exchange,
                "backup",
                null,
                _ -> json.write(exchange.node().backups().createOfCluster(place)));
    }

    private void list(Exchange exchange) throws IOException, InterruptedException {
        exchange.json(200, array(exchange.node().backups().list(place(exchange.query("place")))));
    }

    private void verify(Exchange exchange) throws Problem, IOException, InterruptedException {
        JsonObject body = exchange.requiredBody();
        BackupPlace place = place(body.requiredText("place"));
        List<String> names = body.texts("backups");
        body.finish();
        tasks.start(
                exchange,
                "verify backups",
                null,
                _ -> Map.of("backups", array(exchange.node().backups().verify(names, place))));
    }

    private void prune(Exchange exchange) throws Problem, IOException, InterruptedException {
        JsonObject body = exchange.requiredBody();
        BackupPlace place = place(body.requiredText("place"));
        String vm = body.textOrNull("vm");
        Retention keep = retention(body.get("keep"));
        boolean dryRun = body.flag("dryRun");
        body.finish();
        tasks.start(
                exchange,
                "prune backups",
                null,
                progress ->
                        Map.of(
                                "deleted",
                                exchange.node()
                                        .backups()
                                        .prune(vm, place, keep, dryRun, progress)));
    }

    private void remove(Exchange exchange) throws Problem, IOException, InterruptedException {
        BackupPlace place = place(exchange.query("place"));
        List<String> names = List.of(exchange.path("backup"));
        tasks.start(
                exchange,
                "delete backup",
                null,
                progress -> {
                    exchange.node().backups().remove(names, place, progress);
                    return Map.of("deleted", names);
                });
    }

    private void restore(Exchange exchange) throws Problem, IOException, InterruptedException {
        String backup = exchange.path("backup");
        JsonObject body = exchange.requiredBody();
        BackupPlace place = place(body.requiredText("place"));
        String name = body.textOrNull("name");
        body.finish();
        tasks.start(
                exchange,
                "restore backup",
                null,
                progress ->
                        exchange.node().backups().restore(backup, place, name, progress)
                                        instanceof String vm
                                ? Map.of("vm", vm)
                                : null);
    }

    private void schedules(Exchange exchange) throws IOException, InterruptedException {
        exchange.json(200, array(exchange.node().backups().schedules(true)));
    }

    private void schedule(Exchange exchange) throws Problem, IOException, InterruptedException {
        JsonObject body = exchange.requiredBody();
        BackupPlace place = place(body.requiredText("place"));
        Retention keep = body.get("keep") == null ? null : retention(body.get("keep"));
        BackupSchedule schedule = new BackupSchedule(place, body.number("everySeconds"), keep);
        body.finish();
        exchange.node().backups().schedule(exchange.path("vm"), schedule);
        exchange.noContent();
    }

    private void unschedule(Exchange exchange) throws IOException, InterruptedException {
        exchange.node().backups().schedule(exchange.path("vm"), null);
        exchange.noContent();
    }
}
