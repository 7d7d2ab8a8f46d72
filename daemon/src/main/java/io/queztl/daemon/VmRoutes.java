package io.queztl.daemon;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.ExecClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.api.spec.Restart;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.base.process.InputSource;
import io.queztl.docker.request.GuestOutput;
import io.queztl.docker.request.Limit;
import io.queztl.node.Ends;
import io.queztl.node.VmRequest;
import io.queztl.node.Vms;
import io.queztl.store.vm.LogReader;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmMetadata;
import io.queztl.vmm.config.MemorySize;
import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** {@code /v1/vms}: VMs, and what is done with one. */
final class VmRoutes {
    /** With which request a VM was made, so that the same one makes no second. */
    private static final String KEY = "queztl.idempotency-key";

    private static final int POLL_MILLIS = 200;
    private static final int MAX_LINES = 1_000_000;

    private final Vms vms = Vms.of(Home.current());
    private final Tasks tasks;
    private final StartQueue starts;
    private final ReentrantLock making = new ReentrantLock();

    private VmRoutes(Tasks tasks, StartQueue starts) {
        this.tasks = tasks;
        this.starts = starts;
    }

    static void addTo(Router router, Tasks tasks, StartQueue starts) {
        VmRoutes all = new VmRoutes(tasks, starts);
        router.add("GET", "/v1/vms", all::list);
        router.add("POST", "/v1/vms", all::create);
        router.add("GET", "/v1/vms/{vm}", all::inspect);
        router.add("PATCH", "/v1/vms/{vm}", all::change);
        router.add("DELETE", "/v1/vms/{vm}", all::delete);
        router.add("POST", "/v1/vms/{vm}/start", all::start);
        router.add("POST", "/v1/vms/{vm}/stop", all::stop);
        router.add("POST", "/v1/vms/{vm}/restart", all::restart);
        router.add("POST", "/v1/vms/{vm}/pause", all.asking(new Operation.Pause()));
        router.add("POST", "/v1/vms/{vm}/resume", all.asking(new Operation.Resume()));
        router.add("GET", "/v1/vms/{vm}/stats", all::statistics);
        router.add("GET", "/v1/vms/{vm}/logs", all::logs);
        router.add("POST", "/v1/vms/{vm}/exec", all::exec);
    }

    private void list(Exchange exchange, Map<String, String> path) throws Problem, IOException {
        List<Map<String, @Nullable Object>> lines =
                vms.list(exchange.flag("all")).stream().map(RecordJson.PLAIN::write).toList();
        exchange.json(200, lines);
    }

    private void inspect(Exchange exchange, Map<String, String> path) throws Problem, IOException {
        exchange.json(200, known(path.get("vm")));
    }

    private Map<String, @Nullable Object> known(@Nullable String vm) throws Problem {
        Map<String, @Nullable Object> members = vm == null ? null : vms.inspect(vm);
        if (members == null) {
            throw new Problem(404, "there is no VM '%s'.".formatted(vm));
        }
        return members;
    }

    private StoredVm kept(Map<String, String> path) {
        return vms.store().get(path.getOrDefault("vm", ""));
    }

    // ---- making and changing

    private void create(Exchange exchange, Map<String, String> path)
            throws Problem, IOException, InterruptedException {
        Map<String, @Nullable Object> body = exchange.requiredBody();
        String name = text(body, "name");
        Restart restart = restart(text(body, "restart"));
        Map<String, String> labels = labels(body.remove("labels"));
        boolean now = !Boolean.FALSE.equals(body.remove("start"));
        VmSpec spec =
                body.get("spec") instanceof Map<?, ?> whole && body.size() == 1
                        ? VmSpecJson.read(Json.write(whole), "'spec'")
                        : VmRequest.read(body).spec(Home.current());
        String key = exchange.request().getHeaders().get("Idempotency-Key");
        if (key != null) {
            if (key.isEmpty() || key.length() > Limit.IDEMPOTENCY_KEY_CHARACTERS.value()) {
                throw new Problem(
                        400,
                        "an Idempotency-Key has 1 to %d characters."
                                .formatted(Limit.IDEMPOTENCY_KEY_CHARACTERS.value()));
            }
            labels.put(KEY, key);
        }
        StoredVm earlier;
        StoredVm vm;
        making.lockInterruptibly();
        try {
            earlier = key == null ? null : madeWith(key);
            if (earlier == null && now) {
                starts.admit();
            }
            vm = earlier == null ? make(name, spec, restart, labels) : earlier;
        } finally {
            making.unlock();
        }
        exchange.header("Location", "/v1/vms/" + vm.id());
        if (now) {
            tasks.answer(
                    exchange,
                    "create",
                    vm.id(),
                    progress -> {
                        if (earlier == null) {
                            startFirst(vm, progress);
                        }
                        return known(vm.id());
                    });
        } else {
            exchange.json(201, known(vm.id()));
        }
    }

    private void startFirst(StoredVm vm, Consumer<String> progress)
            throws IOException, InterruptedException {
        try {
            starts.start(vm, progress);
        } catch (CommandException e) {
            // There is no VM that could not be started at all.
            vms.store().remove(vm);
            throw e;
        }
    }

    private StoredVm make(
            @Nullable String name, VmSpec spec, Restart restart, Map<String, String> labels)
            throws Problem, IOException {
        List<String> running = vms.names();
        if (name != null && running.contains(name)) {
            throw new Problem(409, "a VM called '%s' is running already.".formatted(name));
        }
        VmMetadata facts =
                new VmMetadata(
                        Instant.now(),
                        Path.of(System.getProperty("user.home")),
                        restart,
                        false,
                        labels);
        StoredVm vm = vms.store().create(facts, VmSpecJson.write(spec.named(null)));
        try {
            return name == null
                    ? vms.store().nameAnyhow(vm, running::contains)
                    : vms.store().name(vm, name);
        } catch (CommandException e) {
            vms.store().remove(vm);
            throw e;
        }
    }

    private @Nullable StoredVm madeWith(String key) {
        return vms.store().list().stream()
                .filter(vm -> key.equals(vm.facts().labels().get(KEY)))
                .findFirst()
                .orElse(null);
    }

    private static @Nullable String text(Map<String, @Nullable Object> body, String name)
            throws Problem {
        Object value = body.remove(name);
        if (value == null || value instanceof String) {
            return (String) value;
        }
        throw new Problem(400, "'%s' must be a string.".formatted(name));
    }

    private static Restart restart(@Nullable String text) throws Problem {
        try {
            return text == null ? Restart.NO : Restart.parse(text);
        } catch (IllegalArgumentException e) {
            throw new Problem(400, "'restart' is wrong: %s.".formatted(e.getMessage()));
        }
    }

    private static Map<String, String> labels(@Nullable Object value) throws Problem {
        Map<String, String> labels = new LinkedHashMap<>();
        if (value instanceof Map<?, ?> members) {
            for (Map.Entry<?, ?> each : members.entrySet()) {
                if (!(each.getValue() instanceof String text)) {
                    throw new Problem(
                            400, "the label '%s' must be a string.".formatted(each.getKey()));
                }
                labels.put(String.valueOf(each.getKey()), text);
            }
        } else if (value != null) {
            throw new Problem(400, "'labels' must be an object of strings.");
        }
        return labels;
    }

    private void change(Exchange exchange, Map<String, String> path) throws Problem, IOException {
        StoredVm vm = kept(path);
        Map<String, @Nullable Object> body = exchange.body();
        String name = text(body, "name");
        String restart = text(body, "restart");
        String limits = text(body, "limits");
        String memory = text(body, "memory");
        Object cpus = body.remove("cpus");
        if (!body.isEmpty()) {
            throw new Problem(
                    400,
                    "'%s' cannot be changed; 'name', 'restart', 'limits', 'cpus' and 'memory' can."
                            .formatted(body.keySet().iterator().next()));
        }
        if (cpus != null && !(cpus instanceof Long)) {
            throw new Problem(400, "'cpus' must be a whole number.");
        }
        Long bytes = memory == null ? null : (Long) MemorySize.parse(memory);
        if (limits != null || cpus != null || bytes != null) {
            try (ControlClient client = vms.connect(vm.title())) {
                Operation.SizeState _ =
                        Operations.ask(client, new Operation.Size((Long) cpus, bytes));
                Operation.LimitState _ = Operations.ask(client, new Operation.Limit(limits));
            }
        }
        if (restart != null) {
            Restart other = restart(restart);
            vms.store().change(vm, facts -> facts.with(other));
        }
        if (name != null && !name.equals(vm.name())) {
            vms.rename(vm.id(), name);
        }
        exchange.json(200, known(vm.id()));
    }

    private void delete(Exchange exchange, Map<String, String> path)
            throws Problem, IOException, InterruptedException {
        StoredVm vm = kept(path);
        starts.cancel(vm);
        if (exchange.flag("force")) {
            Ends.stop(vms, vm, 0);
        }
        vms.store().remove(vm);
        exchange.nothing();
    }

    // ---- running

    private void start(Exchange exchange, Map<String, String> path)
            throws Problem, IOException, InterruptedException {
        StoredVm vm = kept(path);
        starts.admit();
        tasks.answer(
                exchange,
                "start",
                vm.id(),
                progress -> {
                    starts.start(vm, progress);
                    return known(vm.id());
                });
    }

    private void stop(Exchange exchange, Map<String, String> path)
            throws Problem, IOException, InterruptedException {
        StoredVm vm = kept(path);
        int patience = exchange.number("timeout", Ends.PATIENCE_SECONDS, Tasks.MOST_SECONDS);
        tasks.answer(
                exchange,
                "stop",
                vm.id(),
                progress -> {
                    starts.cancel(vm);
                    Ends.stop(vms, vm, patience);
                    return known(vm.id());
                });
    }

    private void restart(Exchange exchange, Map<String, String> path)
            throws Problem, IOException, InterruptedException {
        StoredVm vm = kept(path);
        int patience = exchange.number("timeout", Ends.PATIENCE_SECONDS, Tasks.MOST_SECONDS);
        tasks.answer(
                exchange,
                "restart",
                vm.id(),
                progress -> {
                    Ends.stop(vms, vm, patience);
                    starts.start(vm, progress);
                    return known(vm.id());
                });
    }

    /** Passes an operation without a result on to the VM. */
    private Router.Answer asking(Operation<Operation.Done> operation) {
        return (exchange, path) -> {
            try (ControlClient client = vms.connect(path.getOrDefault("vm", ""))) {
                Operations.ask(client, operation);
            }
            exchange.nothing();
        };
    }

    private void statistics(Exchange exchange, Map<String, String> path) throws IOException {
        try (ControlClient client = vms.connect(path.getOrDefault("vm", ""))) {
            exchange.json(200, Operations.ask(client, new Operation.Statistics()).sections());
        }
    }

    // ---- what it prints and does

    private void logs(Exchange exchange, Map<String, String> path)
            throws Problem, IOException, InterruptedException {
        String vm = path.getOrDefault("vm", "");
        boolean follow = exchange.flag("follow");
        int tail = exchange.number("tail", -1, MAX_LINES);
        try (LogReader log = LogReader.of(vm, Home.current())) {
            if (log == null) {
                throw new Problem(404, "there is no output of a VM '%s'.".formatted(vm));
            }
            if (tail >= 0) {
                log.tail(tail);
            }
            OutputStream out = exchange.stream("text/plain;charset=utf-8");
            boolean whole = log.follow(out, POLL_MILLIS, () -> follow && exchange.awaited());
            if (follow && !whole) {
                exchange.callback().failed(new EOFException("nobody reads on"));
                return;
            }
            out.close();
            exchange.callback().succeeded();
        }
    }

    private void exec(Exchange exchange, Map<String, String> path) throws Problem, IOException {
        Map<String, @Nullable Object> body = exchange.body();
        String input = text(body, "input");
        Operation.Exec order;
        try {
            order = RecordJson.PLAIN.read(Operation.Exec.class, words(body));
        } catch (RecordJson.ShapeException e) {
            throw new Problem(400, e.getMessage() + ".");
        }
        GuestOutput out = new GuestOutput();
        GuestOutput errors = new GuestOutput();
        exchange.request().addIdleTimeoutListener(e -> false);
        int status;
        try (ControlClient client = vms.connect(path.getOrDefault("vm", ""))) {
            Operations.ask(client, order);
            byte[] bytes = input == null ? new byte[0] : input.getBytes(StandardCharsets.UTF_8);
            status =
                    new ExecClient(client.connection())
                            .run(InputSource.of(new ByteArrayInputStream(bytes)), out, errors);
        }
        Map<String, Object> result = new LinkedHashMap<>();
        result.put("status", status);
        result.put("output", out.toString(StandardCharsets.UTF_8));
        result.put("errors", errors.toString(StandardCharsets.UTF_8));
        exchange.json(200, result);
    }

    /** The members of {@link Operation.Exec}, by the names that they have for people. */
    private static Map<String, @Nullable Object> words(Map<String, @Nullable Object> body)
            throws Problem {
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        for (Map.Entry<String, @Nullable Object> each : body.entrySet()) {
            members.put(
                    switch (each.getKey()) {
                        case "command" -> "words";
                        case "environment" -> "variables";
                        case "workingFolder" -> "folder";
                        case "user" -> "user";
                        default ->
                                throw new Problem(
                                        400,
                                        "'%s' means nothing here, where there may be command, input, environment, workingFolder, user."
                                                .formatted(each.getKey()));
                    },
                    each.getValue());
        }
        if (!(members.get("words") instanceof List<?> words) || words.isEmpty()) {
            throw new Problem(400, "'command' must be an array of one word or more.");
        }
        return members;
    }
}
