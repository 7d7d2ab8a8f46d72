package io.queztl.daemon;

import io.queztl.api.access.Role;
import io.queztl.api.backup.BackupPlace;
import io.queztl.api.backup.ScheduleRequest;
import io.queztl.api.backup.VmSelection;
import io.queztl.api.rpc.RpcJson;
import io.queztl.api.task.Warnings;
import io.queztl.base.files.Home;
import io.queztl.base.json.JsonObject;
import io.queztl.base.json.RecordJson;
import io.queztl.linux.Log;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** {@code /v1/backup-schedules}, and the schedules of one VM. */
final class BackupScheduleRoutes {
    private final RecordJson json;

    private BackupScheduleRoutes(Home home) {
        json = RpcJson.of(home);
    }

    static void addTo(Router router, Home home) {
        BackupScheduleRoutes all = new BackupScheduleRoutes(home);
        router.add(Role.VIEWER, "GET", "/v1/backup-schedules", all::list);
        router.add(Role.ADMIN, "POST", "/v1/backup-schedules", all::set);
        router.add(Role.ADMIN, "DELETE", "/v1/backup-schedules/{schedule}", all::remove);
        router.add(Role.ADMIN, "PUT", "/v1/vms/{vm}/backup-schedule", all::setOfVm);
        router.add(Role.ADMIN, "DELETE", "/v1/vms/{vm}/backup-schedule", all::removeOfVm);
    }

    private void list(Exchange exchange) throws IOException, InterruptedException {
        exchange.json(
                200, exchange.node().backups().schedules(true).stream().map(json::write).toList());
    }

    private static ScheduleRequest request(
            @Nullable String name, VmSelection selection, boolean replace, JsonObject body) {
        ScheduleRequest request =
                new ScheduleRequest(
                        name,
                        selection,
                        BackupRoutes.place(body.requiredText("place")),
                        body.number("everySeconds"),
                        body.get("keep") == null ? null : BackupRoutes.retention(body.get("keep")),
                        body.numberOrNull("verifyEverySeconds"),
                        replace);
        body.finish();
        return request;
    }

    private void set(Exchange exchange) throws Problem, IOException, InterruptedException {
        JsonObject body = exchange.requiredBody();
        ScheduleRequest request =
                request(
                        body.textOrNull("name"),
                        BackupRoutes.selection(body),
                        body.flag("replace"),
                        body);
        List<String> warnings = new ArrayList<>();
        String name =
                exchange.node()
                        .backups()
                        .setSchedule(
                                request,
                                line ->
                                        warnings.add(
                                                Objects.requireNonNullElse(
                                                        Warnings.in(line), line)));
        exchange.json(200, Map.of("name", name, "warnings", warnings));
    }

    private void remove(Exchange exchange) throws IOException, InterruptedException {
        exchange.node().backups().removeSchedule(exchange.path("schedule"), this::log);
        exchange.noContent();
    }

    private void setOfVm(Exchange exchange) throws Problem, IOException, InterruptedException {
        VmSelection vm = VmSelection.of(exchange.path("vm"));
        exchange.node()
                .backups()
                .setSchedule(request(null, vm, true, exchange.requiredBody()), this::log);
        exchange.noContent();
    }

    private void removeOfVm(Exchange exchange) throws IOException, InterruptedException {
        BackupPlace place =
                exchange.query("place") instanceof String given ? BackupRoutes.place(given) : null;
        exchange.node()
                .backups()
                .removeSchedules(VmSelection.of(exchange.path("vm")), place, this::log);
        exchange.noContent();
    }

    /** A response without content has no room for warnings. */
    private void log(String line) {
        Log.info(BackupScheduleRoutes.class, line);
    }
}
