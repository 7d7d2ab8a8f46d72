package io.queztl.daemon;

import io.queztl.api.VmDefinitionJson;
import io.queztl.api.VmRef;
import io.queztl.api.access.Role;
import io.queztl.api.cluster.ClusterStatus;
import io.queztl.api.cluster.DrainResult;
import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.cluster.MigrationResult;
import io.queztl.api.cluster.NodeInfo;
import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.api.task.TaskInfo;
import io.queztl.base.Secret;
import io.queztl.base.json.JsonObject;
import io.queztl.base.json.RecordJson;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** {@code /v1/cluster}, {@code /v1/nodes}, and the routes that migrate a VM. */
final class ClusterRoutes {
    private static final Duration TOKEN_VALIDITY = Duration.ofHours(1);

    private final DaemonPart part;
    private final Tasks tasks;

    private ClusterRoutes(DaemonPart part, Tasks tasks) {
        this.part = part;
        this.tasks = tasks;
    }

    static void addTo(Router router, DaemonPart part, Tasks tasks) {
        ClusterRoutes all = new ClusterRoutes(part, tasks);
        router.add(Role.VIEWER, "GET", "/v1/cluster", all::status);
        router.add(Role.ADMIN, "POST", "/v1/cluster/tokens", all::token);
        router.add(Role.VIEWER, "GET", "/v1/cluster/settings", all::settings);
        router.add(Role.VIEWER, "GET", "/v1/cluster/settings/{key}", all::setting);
        router.add(Role.ADMIN, "PUT", "/v1/cluster/settings/{key}", all::configure);
        router.add(Role.ADMIN, "DELETE", "/v1/cluster/settings/{key}", all::unset);
        router.add(
                Role.VIEWER,
                "GET",
                "/v1/nodes",
                exchange -> exchange.json(200, json(all.nodes(exchange))));
        router.add(Role.VIEWER, "GET", "/v1/nodes/{node}", all::inspect);
        router.add(Role.ADMIN, "PATCH", "/v1/nodes/{node}", all::label);
        router.add(Role.ADMIN, "POST", "/v1/nodes/{node}/drain", all::drain);
        router.add(Role.ADMIN, "POST", "/v1/nodes/{node}/undrain", all::undrain);
        router.add(Role.OPERATOR, "POST", "/v1/vms/{vm}/migrate", all::migrate);
        router.add(Role.OPERATOR, "POST", "/v1/vms/{vm}/cancel-migration", all::cancel);
    }

    private static List<Map<String, @Nullable Object>> json(List<? extends Record> records) {
        return records.stream().map(RecordJson.PLAIN::write).toList();
    }

    // ---- members

    private void status(Exchange exchange) throws IOException {
        ClusterStatus status = exchange.node().cluster().status();
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put("member", status != null);
        members.putAll(
                status == null ? Map.of("nodes", List.of()) : RecordJson.PLAIN.write(status));
        members.put("migrations", json(part.migrations()));
        exchange.json(200, members);
    }

    private List<NodeInfo> nodes(Exchange exchange) {
        ClusterStatus status = exchange.node().cluster().status();
        return status == null ? List.of() : status.nodes();
    }

    private NodeInfo member(Exchange exchange, String name) throws Problem {
        for (NodeInfo each : nodes(exchange)) {
            if (each.name().equals(name)) {
                return each;
            }
        }
        throw new Problem(
                404, "there is no node '%s'; GET /v1/nodes lists the nodes.".formatted(name));
    }

    private void inspect(Exchange exchange) throws Problem, IOException {
        exchange.json(200, RecordJson.PLAIN.write(member(exchange, exchange.path("node"))));
    }

    private void token(Exchange exchange) throws Problem, IOException, InterruptedException {
        JsonObject body = exchange.body();
        Duration validity =
                Duration.ofSeconds(
                        body.number(
                                "validSeconds", 1, Integer.MAX_VALUE, TOKEN_VALIDITY.toSeconds()));
        body.finish();
        Instant expires = Instant.now().plus(validity).truncatedTo(ChronoUnit.SECONDS);
        Secret token = exchange.node().cluster().token(validity);
        exchange.header("Cache-Control", "no-store");
        exchange.json(201, Map.of("token", token.reveal(), "expires", expires.toString()));
    }

    private void label(Exchange exchange) throws Problem, IOException, InterruptedException {
        JsonObject body = exchange.body();
        Map<String, String> set = VmDefinitionJson.readLabels(body.get("labels"));
        List<String> remove = body.texts("removeLabels");
        body.finish();
        exchange.node()
                .cluster()
                .label(member(exchange, exchange.path("node")).name(), set, remove);
        inspect(exchange);
    }

    // ---- settings

    private void settings(Exchange exchange) throws IOException, InterruptedException {
        exchange.json(200, json(exchange.node().cluster().settings()));
    }

    private void setting(Exchange exchange) throws IOException, InterruptedException {
        exchange.json(
                200,
                RecordJson.PLAIN.write(exchange.node().cluster().setting(exchange.path("key"))));
    }

    private void configure(Exchange exchange) throws Problem, IOException, InterruptedException {
        JsonObject body = exchange.body();
        String value = body.requiredText("value");
        body.finish();
        exchange.json(
                200,
                RecordJson.PLAIN.write(
                        exchange.node().cluster().configure(exchange.path("key"), value)));
    }

    private void unset(Exchange exchange) throws IOException, InterruptedException {
        exchange.node().cluster().configure(exchange.path("key"), null);
        exchange.noContent();
    }

    // ---- migrations

    /** Reads the rest of a body. */
    private static MigrationOptions options(JsonObject body, boolean check) throws Problem {
        boolean postCopy = body.flag("postCopy");
        long linger =
                body.number(
                        "lingerSeconds",
                        0,
                        Integer.MAX_VALUE,
                        MigrationOptions.DEFAULT.lingerSeconds());
        long bytesPerSecond = body.number("bytesPerSecond", 0, Long.MAX_VALUE, 0);
        List<String> shared = body.texts("shared");
        AcceleratorChoice accelerator =
                switch (body.textOrNull("accelerator")) {
                    case null -> null;
                    case "auto" -> AcceleratorChoice.AUTO;
                    case "software" -> AcceleratorChoice.SOFTWARE;
                    case "kvm" -> AcceleratorChoice.KVM;
                    default ->
                            throw new Problem(400, "'accelerator' must be auto, software or kvm.");
                };
        body.finish();
        return new MigrationOptions(
                check, postCopy, (int) linger, bytesPerSecond, shared, accelerator);
    }

    private void migrate(Exchange exchange) throws Problem, IOException, InterruptedException {
        JsonObject body = exchange.body();
        String target = body.textOrNull("node");
        MigrationOptions options = options(body, body.flag("check"));
        VmRef vm = exchange.node().resolve(exchange.path("vm"));
        if (target != null) {
            member(exchange, target); // so that a wrong name fails the request itself
        }
        tasks.start(
                exchange,
                options.check() ? "check migration" : "migrate",
                vm.key(),
                progress -> {
                    MigrationResult result =
                            exchange.node()
                                    .migrations()
                                    .migrate(vm.key(), target, options, progress::migration);
                    result.warn(progress);
                    return Outcome.done(
                            RecordJson.PLAIN.write(result), result.summary(options.check()) + ".");
                });
    }

    private void cancel(Exchange exchange) throws Problem, IOException, InterruptedException {
        if (exchange.flag("force")) {
            exchange.node().migrations().forceCancel(exchange.path("vm"));
        } else {
            exchange.node().migrations().cancel(exchange.path("vm"));
        }
        exchange.noContent();
    }

    private void drain(Exchange exchange) throws Problem, IOException, InterruptedException {
        MigrationOptions options = options(exchange.body(), false);
        String name = member(exchange, exchange.path("node")).name();
        tasks.startWithoutVm(
                exchange,
                "drain",
                name,
                progress -> {
                    DrainResult result =
                            exchange.node().migrations().drain(name, options, progress::migration);
                    result.warn(name, progress);
                    return drained(name, result);
                });
    }

    private static Outcome drained(String node, DrainResult result) {
        Object json = RecordJson.PLAIN.write(result);
        String moved = "%d migrated".formatted(result.migrated().size());
        if (result.isComplete()) {
            return Outcome.done(json, "%s is drained: %s.".formatted(node, moved));
        }
        return Outcome.shortOf(
                result.cancelled() ? TaskInfo.CANCELLED : TaskInfo.INCOMPLETE,
                json,
                new Problem(
                        409,
                        "%s is not empty: %s, %d still there."
                                .formatted(
                                        node,
                                        moved,
                                        result.failed().size() + result.left().size())));
    }

    private void undrain(Exchange exchange) throws Problem, IOException, InterruptedException {
        exchange.node().migrations().undrain(member(exchange, exchange.path("node")).name());
        exchange.noContent();
    }
}
