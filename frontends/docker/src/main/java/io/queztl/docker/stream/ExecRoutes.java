package io.queztl.docker.stream;

import io.queztl.api.control.ExecClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.VmStream;
import io.queztl.api.request.GuestOutput;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.json.JsonObject;
import io.queztl.base.process.InputSource;
import io.queztl.docker.cluster.ContainerState;
import io.queztl.docker.cluster.Engines;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.Containers;
import io.queztl.docker.container.Views;
import io.queztl.docker.http.ConsoleSize;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Frames;
import io.queztl.docker.http.HttpConnection;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.Routes;
import io.queztl.linux.Terminal;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** {@code docker exec} and {@code top}: additional processes in running containers. */
public final class ExecRoutes {
    /** How many of the latest exec instances can be inspected. */
    private static final int REMEMBERED = 10_000;

    private static final int ID_BYTES = 32;

    /** The exit status of a program that could not be started. */
    private static final int CANNOT_RUN = 126;

    private final Containers containers;
    private final Engines engines;

    private final Map<String, Exec> all =
            new LinkedHashMap<>() {
                private static final long serialVersionUID = 1L;

                @Override
                protected boolean removeEldestEntry(Map.Entry<String, Exec> eldest) {
                    return size() > REMEMBERED;
                }
            }; // guarded by itself

    /** An exec instance. */
    private static final class Exec {
        private final String id;
        private final ContainerState container;
        private final JsonObject request;
        // guarded by this
        private boolean begun;
        private boolean running;
        private @Nullable Integer status;
        private @Nullable ExecClient client;
        private Terminal.Size size = new Terminal.Size(24, 80);

        Exec(String id, ContainerState container, JsonObject request) {
            this.id = id;
            this.container = container;
            this.request = request;
        }

        /** Whether this is its first start. */
        synchronized boolean begin() {
            if (begun) {
                return false;
            }
            begun = true;
            running = true;
            return true;
        }

        synchronized void runs(ExecClient by) {
            client = by;
        }

        synchronized void end(int with) {
            running = false;
            status = with;
            client = null;
        }

        synchronized void resize(Terminal.Size other) {
            size = other;
            if (client != null) {
                client.resize(other);
            }
        }
    }

    private ExecRoutes(Containers containers, Engines engines) {
        this.engines = engines;
        this.containers = containers;
    }

    public static void addTo(Routes routes, Containers containers, Engines engines) {
        ExecRoutes all = new ExecRoutes(containers, engines);
        routes.add("POST", "/containers/{id}/exec", all::create);
        routes.add("GET", "/containers/{id}/top", all::top);
        routes.add("POST", "/exec/{id}/start", all::start);
        routes.add("POST", "/exec/{id}/resize", all::resize);
        routes.add("GET", "/exec/{id}/json", all::inspect);
    }

    private Exec find(HttpExchange exchange) throws DockerException {
        synchronized (all) {
            Exec found = all.get(exchange.name("id"));
            if (found == null) {
                throw new DockerException(
                        DockerException.NOT_FOUND,
                        "No such exec instance: %s".formatted(exchange.name("id")));
            }
            return found;
        }
    }

    private static void requireRunning(String id, boolean running) throws DockerException {
        if (!running) {
            throw new DockerException(
                    DockerException.CONFLICT, "container %s is not running".formatted(id));
        }
    }

    private void create(HttpExchange exchange)
            throws DockerException, IOException, InterruptedException {
        ContainerState container = engines.get(exchange.name("id")).state();
        requireRunning(container.id(), container.running());
        if (Views.state(engines.node().find(container.id())).equals("paused")) {
            throw new DockerException(
                    DockerException.CONFLICT,
                    "Container %s is paused, unpause the container before exec"
                            .formatted(exchange.name("id")));
        }
        JsonObject request = new JsonObject(exchange.json());
        if (request.textOrTexts("Cmd").isEmpty()) {
            throw new DockerException(DockerException.BAD_REQUEST, "No exec command specified");
        }
        DetachKeys _ = DetachKeys.parse(request.text("DetachKeys"));
        byte[] random = new byte[ID_BYTES];
        RandomGenerator.of("SecureRandom").nextBytes(random);
        String id = HexFormat.of().formatHex(random);
        synchronized (all) {
            all.put(id, new Exec(id, container, request));
        }
        exchange.json(201, Map.of("Id", id));
    }

    private void start(HttpExchange exchange)
            throws DockerException, IOException, InterruptedException {
        Exec exec = find(exchange);
        JsonObject how = new JsonObject(exchange.json());
        JsonObject request = exec.request;
        Engines.Located now = engines.locate(exec.container.id());
        requireRunning(exec.container.id(), now != null && now.state().running());
        boolean terminal = request.flag("Tty");
        boolean detached = how.flag("Detach");
        // The client expects frames unless this request asks for a terminal.
        boolean raw = how.members().get("Tty") == null ? terminal : how.flag("Tty");
        if (!exec.begin()) {
            String message = "Error: Exec command %s is already running".formatted(exec.id);
            if (detached) {
                throw new DockerException(DockerException.CONFLICT, message);
            }
            send(exchange.hijack(raw), raw, message);
            return;
        }
        for (JsonObject each : List.of(request, how)) {
            Terminal.Size first = ConsoleSize.of(each);
            if (first != null) {
                exec.resize(first);
            }
        }
        int status = ErrorCode.CONFLICT.exitStatus();
        try (VmStream stream =
                engines.node().openExec(exec.container.id(), operation(exec, detached))) {
            String command = request.textOrTexts("Cmd").getFirst();
            containers.audit().done("vm.exec", exec.container.name() + " " + command);
            ExecClient program = new ExecClient(stream);
            if (detached) {
                OutputStream nothing = OutputStream.nullOutputStream();
                status = program.run(null, nothing, nothing);
                exchange.empty(200);
                return;
            }
            exec.runs(program);
            HttpConnection connection = exchange.hijack(raw);
            OutputStream out = stream(connection, raw, Frames.OUTPUT);
            OutputStream errors = stream(connection, raw, Frames.ERRORS);
            OutputStream nothing = OutputStream.nullOutputStream();
            try (DetachableClient client = new DetachableClient(connection)) {
                InputStream typed =
                        terminal
                                ? client.in(DetachKeys.parse(request.text("DetachKeys")))
                                : connection.in();
                status =
                        program.run(
                                request.flag("AttachStdin") ? InputSource.of(typed) : null,
                                request.flag("AttachStdout") ? client.out(out) : nothing,
                                request.flag("AttachStderr") ? client.out(errors) : nothing);
            } catch (CommandException e) {
                errors.write((e.getMessage() + "\n").getBytes(StandardCharsets.UTF_8));
            }
            exec.end(status);
            connection.endOutput();
        } catch (CommandException e) {
            if (detached || exchange.answered()) {
                throw e;
            }
            // A client that waits for a stream shows the status of an error, but not its text.
            status = CANNOT_RUN;
            exec.end(status);
            send(exchange.hijack(raw), raw, String.valueOf(e.getMessage()));
        } finally {
            exec.end(status);
        }
    }

    private Operation.Exec operation(Exec exec, boolean detached) {
        JsonObject request = exec.request;
        boolean terminal = request.flag("Tty");
        String user = request.text("User");
        String own = exec.container.user();
        Terminal.Size size;
        synchronized (exec) {
            size = exec.size;
        }
        List<String> variables = new ArrayList<>(request.textOrTexts("Env"));
        if (containers.find(exec.container.id()) instanceof Container here) {
            if (here.changedHostName() instanceof String name) {
                addIfAbsent(variables, "HOSTNAME=" + name);
            }
            // Otherwise the runner would set that of the user.
            here.config().textOrTexts("Env").stream()
                    .filter(each -> each.startsWith("HOME="))
                    .forEach(home -> addIfAbsent(variables, home));
        }
        return new Operation.Exec(
                request.textOrTexts("Cmd"),
                null,
                variables,
                emptyAsNull(request.text("WorkingDir")),
                emptyAsNull(user.isEmpty() ? own : user),
                terminal ? (long) size.rows() : null,
                terminal ? (long) size.columns() : null,
                false,
                detached,
                request.flag("Privileged"),
                !request.flag("AttachStdin"));
    }

    private static void addIfAbsent(List<String> variables, String variable) {
        String prefix = variable.substring(0, variable.indexOf('=') + 1);
        if (variables.stream().noneMatch(each -> each.startsWith(prefix))) {
            variables.add(variable);
        }
    }

    private static OutputStream stream(HttpConnection connection, boolean raw, int kind) {
        return raw ? connection.out() : Frames.stream(connection.out(), kind);
    }

    /** Sends an error as all the output of a program. */
    private static void send(HttpConnection connection, boolean raw, String message)
            throws IOException {
        stream(connection, raw, Frames.ERRORS)
                .write((message + "\n").getBytes(StandardCharsets.UTF_8));
        connection.endOutput();
    }

    private static @Nullable String emptyAsNull(String text) {
        return text.isEmpty() ? null : text;
    }

    private void resize(HttpExchange exchange) throws DockerException, IOException {
        find(exchange)
                .resize(
                        new Terminal.Size(
                                Math.clamp(exchange.number("h", 24), 1, 1000),
                                Math.clamp(exchange.number("w", 80), 1, 1000)));
        exchange.empty(200);
    }

    private void inspect(HttpExchange exchange) throws DockerException, IOException {
        Exec exec = find(exchange);
        List<String> words = exec.request.textOrTexts("Cmd");
        Map<String, Object> process = new LinkedHashMap<>();
        process.put("tty", exec.request.flag("Tty"));
        process.put("entrypoint", words.getFirst());
        process.put("arguments", words.subList(1, words.size()));
        process.put("privileged", exec.request.flag("Privileged"));
        process.put("user", exec.request.text("User"));
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put("ID", exec.id);
        synchronized (exec) {
            members.put("Running", exec.running);
            members.put("ExitCode", exec.status);
        }
        members.put("ProcessConfig", process);
        members.put("OpenStdin", exec.request.flag("AttachStdin"));
        members.put("OpenStderr", exec.request.flag("AttachStderr"));
        members.put("OpenStdout", exec.request.flag("AttachStdout"));
        members.put("CanRemove", false);
        members.put("ContainerID", exec.container.id());
        members.put("DetachKeys", exec.request.text("DetachKeys"));
        members.put("Pid", 0);
        exchange.json(200, members);
    }

    private void top(HttpExchange exchange) throws DockerException, IOException {
        Container container = containers.get(exchange);
        requireRunning(container.id(), container.vm().running());
        List<ProcessColumns.Column> columns = ProcessColumns.parse(exchange.query("ps_args"));
        GuestOutput printed = new GuestOutput();
        int status = containers.runScript(container, ContainerProcess.SCRIPT, null, printed);
        if (status != 0) {
            throw new DockerException(
                    DockerException.FAILED,
                    "cannot list the container's processes: ps exited with status %d."
                            .formatted(status));
        }
        List<List<String>> rows = new ArrayList<>();
        for (ContainerProcess each :
                ContainerProcess.parse(printed.toString(StandardCharsets.UTF_8))) {
            rows.add(
                    columns.stream().map(column -> column.value().apply(each).toString()).toList());
        }
        exchange.json(
                200,
                Map.of(
                        "Titles",
                        columns.stream().map(ProcessColumns.Column::title).toList(),
                        "Processes",
                        rows));
    }
}
