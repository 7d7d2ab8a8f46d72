package io.queztl.daemon;

import io.queztl.api.ForkOptions;
import io.queztl.api.RestoreOptions;
import io.queztl.api.SnapshotInfo;
import io.queztl.api.access.Role;
import io.queztl.api.control.Operation;
import io.queztl.api.spec.PublishedPorts;
import io.queztl.base.json.JsonObject;
import io.queztl.store.snapshot.SnapshotStore;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** {@code /v1/snapshots}, and the routes that snapshot, fork and roll back a VM. */
final class SnapshotRoutes {
    private static final int MAX_COPIES = 100;

    private final Tasks tasks;

    private SnapshotRoutes(Tasks tasks) {
        this.tasks = tasks;
    }

    static void addTo(Router router, Tasks tasks) {
        SnapshotRoutes all = new SnapshotRoutes(tasks);
        router.add(Role.VIEWER, "GET", "/v1/snapshots", all::list);
        router.add(Role.OPERATOR, "DELETE", "/v1/snapshots/{snapshot}", all::remove);
        router.add(Role.OPERATOR, "POST", "/v1/snapshots/{snapshot}/restore", all::restore);
        router.add(Role.OPERATOR, "POST", "/v1/vms/{vm}/snapshot", all::take);
        router.add(Role.OPERATOR, "POST", "/v1/vms/{vm}/fork", all::fork);
        router.add(Role.OPERATOR, "POST", "/v1/vms/{vm}/rollback", all::rollback);
    }

    private static Map<String, Object> json(SnapshotInfo snapshot) {
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("name", snapshot.name());
        members.put("vm", snapshot.vm());
        if (snapshot.vmId() != null) {
            members.put("vmId", snapshot.vmId());
        }
        members.put("taken", snapshot.taken().toString());
        if (snapshot.damaged() != null) {
            members.put("damaged", snapshot.damaged());
        }
        if (snapshot.node() != null) {
            members.put("node", snapshot.node());
        }
        members.put("bytes", snapshot.bytes());
        return members;
    }

    private void list(Exchange exchange) throws IOException {
        exchange.json(
                200,
                exchange.node().snapshots().list().stream().map(SnapshotRoutes::json).toList());
    }

    private void remove(Exchange exchange) throws IOException {
        exchange.node().snapshots().remove(exchange.path("snapshot"));
        exchange.noContent();
    }

    private void take(Exchange exchange) throws Problem, IOException, InterruptedException {
        String vm = exchange.path("vm");
        String name = exchange.body().textOrNull("name");
        if (name != null) {
            SnapshotStore.checkName(name); // before the task, so that the request itself fails
        }
        tasks.start(
                exchange,
                "snapshot",
                vm,
                progress -> {
                    Operation.Taken taken = exchange.node().snapshots().take(vm, name, false);
                    return Outcome.done(
                            Map.of("name", taken.name(), "stoodMicros", taken.stoodMicros()),
                            "created snapshot %s; the VM was paused for %d ms."
                                    .formatted(
                                            taken.name(),
                                            Math.round(taken.stoodMicros() / 1000.0)));
                });
    }

    /** Fails the request itself, not its task, if the snapshot is missing or unreadable. */
    private String existing(Exchange exchange, String snapshot) {
        return exchange.node().snapshots().inspect(snapshot).name();
    }

    private void restore(Exchange exchange) throws Problem, IOException, InterruptedException {
        JsonObject body = exchange.body();
        List<String> ports = body.texts("ports");
        RestoreOptions options =
                RestoreOptions.named(body.textOrNull("name"))
                        .withPorts(MemberErrors.parse("ports", () -> PublishedPorts.parse(ports)));
        String snapshot = existing(exchange, exchange.path("snapshot"));
        tasks.startWithoutVm(
                exchange,
                "restore",
                snapshot,
                progress -> {
                    String vm = exchange.node().snapshots().restore(snapshot, options, progress);
                    return Outcome.done(
                            Map.of("vm", vm),
                            "restored snapshot %s as VM '%s'.".formatted(snapshot, vm));
                });
    }

    private void fork(Exchange exchange) throws Problem, IOException, InterruptedException {
        String vm = exchange.path("vm");
        long copies = exchange.body().number("copies", 1);
        if (copies < 1 || copies > MAX_COPIES) {
            throw new Problem(400, "'copies' must be a number from 1 to %d.".formatted(MAX_COPIES));
        }
        ForkOptions options = ForkOptions.of((int) copies);
        tasks.start(
                exchange,
                "fork",
                vm,
                progress -> {
                    List<String> vms = exchange.node().snapshots().fork(vm, options, progress);
                    return Outcome.done(
                            Map.of("vms", vms), "created %s.".formatted(String.join(", ", vms)));
                });
    }

    private void rollback(Exchange exchange) throws Problem, IOException, InterruptedException {
        String vm = exchange.node().resolve(exchange.path("vm")).key();
        JsonObject body = exchange.body();
        String name = body.requiredText("snapshot");
        boolean fromOtherVm = body.flag("fromOtherVm");
        body.finish();
        String snapshot = existing(exchange, name);
        tasks.start(
                exchange,
                "rollback",
                vm,
                progress -> {
                    String title =
                            exchange.node()
                                    .snapshots()
                                    .rollback(snapshot, vm, progress, fromOtherVm);
                    return Outcome.done(
                            Map.of("vm", title),
                            "rolled %s back to %s.".formatted(title, snapshot));
                });
    }
}
