package io.queztl.daemon;

import io.queztl.api.Node;
import io.queztl.api.StopOptions;
import io.queztl.api.StreamRequest;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmRef;
import io.queztl.api.VmUpdate;
import io.queztl.api.access.Role;
import io.queztl.api.control.Operation;
import io.queztl.api.control.VmStream;
import io.queztl.api.request.GuestOutput;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.json.JsonObject;
import io.queztl.base.json.RecordJson;
import io.queztl.base.process.InputSource;
import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** {@code /v1/vms}: each route translates its request into calls of {@link Node}. */
final class VmRoutes {
    private static final int MAX_LINES = 1_000_000;

    private final Home home;
    private final Tasks tasks;
    private final VmCreator creator;

    private VmRoutes(Home home, VmCreator creator, Tasks tasks) {
        this.home = home;
        this.creator = creator;
        this.tasks = tasks;
    }

    static void addTo(Router router, Home home, VmCreator creator, Tasks tasks) {
        VmRoutes all = new VmRoutes(home, creator, tasks);
        router.add(Role.VIEWER, "GET", "/v1/vms", all::list);
        router.add(Role.OPERATOR, "POST", "/v1/vms", all::create);
        router.add(Role.VIEWER, "GET", "/v1/vms/{vm}", all::inspect);
        router.add(Role.OPERATOR, "PATCH", "/v1/vms/{vm}", all::update);
        router.add(Role.OPERATOR, "DELETE", "/v1/vms/{vm}", all::delete);
        router.add(Role.OPERATOR, "POST", "/v1/vms/{vm}/start", all::start);
        router.add(Role.OPERATOR, "POST", "/v1/vms/{vm}/stop", all::stop);
        router.add(Role.OPERATOR, "POST", "/v1/vms/{vm}/restart", all::restart);
        router.add(Role.OPERATOR, "POST", "/v1/vms/{vm}/pause", all.calling(new Operation.Pause()));
        router.add(
                Role.OPERATOR, "POST", "/v1/vms/{vm}/resume", all.calling(new Operation.Resume()));
        router.add(Role.VIEWER, "GET", "/v1/vms/{vm}/stats", all::statistics);
        router.add(Role.OPERATOR, "GET", "/v1/vms/{vm}/display", all::display);
        router.add(Role.OPERATOR, "GET", "/v1/vms/{vm}/screenshot", all::screenshot);
        router.add(Role.VIEWER, "GET", "/v1/vms/{vm}/logs", all::logs);
        router.add(Role.OPERATOR, "POST", "/v1/vms/{vm}/exec", all::exec);
    }

    private void list(Exchange exchange) throws Problem, IOException {
        exchange.json(
                200,
                exchange.node().list(exchange.flag("all")).stream()
                        .map(RecordJson.PLAIN::write)
                        .toList());
    }

    private void inspect(Exchange exchange) throws IOException {
        exchange.json(200, details(exchange, exchange.path("vm")));
    }

    private Map<String, @Nullable Object> details(Exchange exchange, String vm) {
        return exchange.node().inspect(vm).members(home);
    }

    private Outcome done(Exchange exchange, String vm, String verb) {
        Map<String, @Nullable Object> details = details(exchange, vm);
        return Outcome.done(details, "%s VM '%s'.".formatted(verb, details.get("name")));
    }

    // ---- creating, updating and deleting

    private void create(Exchange exchange) throws Problem, IOException, InterruptedException {
        JsonObject body = exchange.requiredBody();
        boolean start = !Boolean.FALSE.equals(body.get("start"));
        VmDefinition definition = VmJson.definition(exchange, body, home);
        String key = exchange.request().getHeaders().get("Idempotency-Key");
        // Another node may first have to receive the image.
        exchange.request().addIdleTimeoutListener(e -> false);
        VmCreator.Created vm = creator.create(exchange.node(), definition, key, start);
        exchange.header("Location", "/v1/vms/" + vm.id());
        if (!start) {
            exchange.json(201, details(exchange, vm.id()));
            return;
        }
        tasks.start(
                exchange,
                "create",
                vm.id(),
                progress -> {
                    if (vm.isNew()) {
                        startOrRemove(exchange, vm.id(), progress);
                    }
                    return done(exchange, vm.id(), "created and started");
                });
    }

    /** A failed request leaves no VM behind, so the client can repeat it with the same name. */
    private void startOrRemove(Exchange exchange, String id, Consumer<String> progress)
            throws IOException, InterruptedException {
        try {
            exchange.node().start(id, progress);
        } catch (CommandException e) {
            try {
                exchange.node().remove(id, true);
            } catch (CommandException other) {
                e.addSuppressed(other);
            }
            throw e;
        }
    }

    private void update(Exchange exchange) throws Problem, IOException, InterruptedException {
        String vm = exchange.node().resolve(exchange.path("vm")).key();
        VmUpdate change = VmJson.update(exchange.body());
        exchange.request().addIdleTimeoutListener(e -> false); // a disk may have to be copied
        try {
            exchange.json(200, details(exchange, exchange.node().update(vm, change).key()));
        } catch (CommandException e) {
            throw MemberErrors.translate(e);
        }
    }

    private void delete(Exchange exchange) throws Problem, IOException, InterruptedException {
        exchange.node().remove(exchange.path("vm"), exchange.flag("force"));
        exchange.noContent();
    }

    // ---- starting and stopping

    /** Resolves the VM before a task starts, so that a wrong name fails the request itself. */
    private String persistentId(Exchange exchange) throws Problem {
        VmRef vm = exchange.node().resolve(exchange.path("vm"));
        String id = vm.id();
        if (id == null) {
            throw new Problem(
                    404,
                    "VM '%s' is not persistent: it exists only while it runs."
                            .formatted(vm.name()));
        }
        return id;
    }

    private static StopOptions stopOptions(Exchange exchange) throws Problem {
        return StopOptions.within(
                exchange.number("timeout", StopOptions.DEFAULT_GRACE_SECONDS, Tasks.MOST_SECONDS));
    }

    private void start(Exchange exchange) throws Problem, IOException, InterruptedException {
        String id = persistentId(exchange);
        creator.admitStart();
        tasks.start(
                exchange,
                "start",
                id,
                progress -> {
                    exchange.node().start(id, progress);
                    return done(exchange, id, "started");
                });
    }

    private void stop(Exchange exchange) throws Problem, IOException, InterruptedException {
        String vm = exchange.node().resolve(exchange.path("vm")).key();
        StopOptions how = stopOptions(exchange);
        tasks.start(
                exchange,
                "stop",
                vm,
                progress -> {
                    exchange.node().stop(vm, how);
                    return exchange.node().find(vm) == null
                            ? Outcome.done(
                                    null,
                                    "stopped VM '%s', which is gone."
                                            .formatted(progress.order().subject()))
                            : done(exchange, vm, "stopped");
                });
    }

    private void restart(Exchange exchange) throws Problem, IOException, InterruptedException {
        String id = persistentId(exchange);
        StopOptions how = stopOptions(exchange);
        tasks.start(
                exchange,
                "restart",
                id,
                progress -> {
                    exchange.node().stop(id, how);
                    exchange.node().start(id, progress);
                    return done(exchange, id, "restarted");
                });
    }

    // ---- running VMs

    /** A route for an operation without arguments or result. */
    private Router.Action calling(Operation<Operation.Done> operation) {
        return exchange -> {
            exchange.node().call(exchange.path("vm"), operation);
            exchange.noContent();
        };
    }

    private void statistics(Exchange exchange) throws IOException {
        exchange.json(
                200,
                exchange.node().call(exchange.path("vm"), new Operation.Statistics()).sections());
    }

    private void display(Exchange exchange) throws IOException {
        exchange.json(
                200,
                RecordJson.PLAIN.write(
                        exchange.node().call(exchange.path("vm"), new Operation.Display())));
    }

    private void screenshot(Exchange exchange) throws IOException {
        byte[] png = exchange.node().screenshot(exchange.path("vm"));
        exchange.header("Cache-Control", "no-store");
        exchange.respond(200, "image/png", png);
    }

    private void logs(Exchange exchange) throws Problem, IOException {
        boolean follow = exchange.flag("follow");
        long tail = exchange.number("tail", -1, MAX_LINES);
        StreamRequest request = new StreamRequest.Logs(tail < 0 ? null : tail, follow);
        try (VmStream log = exchange.node().open(exchange.path("vm"), request)) {
            OutputStream out = exchange.stream("text/plain;charset=utf-8");
            if (!log.copyTo(out, OutputStream.nullOutputStream(), exchange::clientWaits)) {
                exchange.callback().failed(new EOFException("the client has disconnected"));
                return;
            }
            out.close();
            exchange.callback().succeeded();
        }
    }

    private void exec(Exchange exchange) throws Problem, IOException {
        JsonObject body = exchange.body();
        byte[] bytes = input(body);
        Operation.Exec program = VmJson.program(body);
        InputSource in = InputSource.of(new ByteArrayInputStream(bytes));
        GuestOutput out = new GuestOutput();
        GuestOutput errors = new GuestOutput();
        exchange.request().addIdleTimeoutListener(e -> false);
        Map<String, Object> result = new LinkedHashMap<>();
        result.put("status", exchange.node().exec(exchange.path("vm"), program, in, out, errors));
        putOutput(result, "output", out.toByteArray());
        putOutput(result, "errors", errors.toByteArray());
        exchange.json(200, result);
    }

    private static byte[] input(JsonObject body) throws Problem {
        String text = body.textOrNull("input");
        String encoded = body.textOrNull("inputBase64");
        if (encoded == null) {
            return text == null ? new byte[0] : text.getBytes(StandardCharsets.UTF_8);
        }
        if (text != null) {
            throw new Problem(400, "'input' and 'inputBase64' exclude each other; leave one out.");
        }
        try {
            return Base64.getDecoder().decode(encoded);
        } catch (IllegalArgumentException e) {
            throw new Problem(400, "'inputBase64' must be Base64 without line breaks.");
        }
    }

    /** Adds a stream as text, and also as Base64 if the text has lost bytes. */
    private static void putOutput(Map<String, Object> result, String name, byte[] bytes) {
        String text = new String(bytes, StandardCharsets.UTF_8);
        result.put(name, text);
        if (!Arrays.equals(text.getBytes(StandardCharsets.UTF_8), bytes)) {
            result.put(name + "Base64", Base64.getEncoder().encodeToString(bytes));
        }
    }
}
