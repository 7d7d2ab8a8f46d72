package io.queztl.docker.container;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.ExecClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.base.CommandException;
import io.queztl.base.process.InputSource;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Fields;
import io.queztl.docker.http.Frames;
import io.queztl.docker.http.HttpConnection;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.Routes;
import io.queztl.docker.request.GuestOutput;
import io.queztl.linux.Terminal;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** Further programs in containers that run. */
public final class ExecRoutes {
    /** The latest are remembered. */
    private static final int REMEMBERED = 10_000;

    private static final int ID_BYTES = 32;

    /** The exit status of a program that could not be started. */
    private static final int CANNOT_RUN = 126;

    private final Containers containers;

    private final Map<String, Exec> all =
            new LinkedHashMap<>() {
                private static final long serialVersionUID = 1L;

                @Override
                protected boolean removeEldestEntry(Map.Entry<String, Exec> eldest) {
                    return size() > REMEMBERED;
                }
            }; // guarded by itself

    /** One of them. */
    private static final class Exec {
        private final String id;
        private final Container container;
        private final Fields order;
        // guarded by this
        private boolean begun;
        private boolean running;
        private @Nullable Integer status;
        private @Nullable ExecClient client;
        private Terminal.Size size = new Terminal.Size(24, 80);

        Exec(String id, Container container, Fields order) {
            this.id = id;
            this.container = container;
            this.order = order;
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

    private ExecRoutes(Containers containers) {
        this.containers = containers;
    }

    public static void addTo(Routes routes, Containers containers) {
        ExecRoutes all = new ExecRoutes(containers);
        routes.add("POST", "/containers/{id}/exec", all::create);
        routes.add("GET", "/containers/{id}/top", all::top);
        routes.add("POST", "/exec/{id}/start", all::start);
        routes.add("POST", "/exec/{id}/resize", all::resize);
        routes.add("GET", "/exec/{id}/json", all::inspect);
    }

    private Exec find(HttpExchange call) throws DockerException {
        synchronized (all) {
            Exec found = all.get(call.name("id"));
            if (found == null) {
                throw new DockerException(
                        DockerException.MISSING,
                        "No such exec instance: %s".formatted(call.name("id")));
            }
            return found;
        }
    }

    private static void requireRunning(Container container) throws DockerException {
        if (!container.vm().running()) {
            throw new DockerException(
                    DockerException.CONFLICT,
                    "container %s is not running".formatted(container.id()));
        }
    }

    private void create(HttpExchange call) throws DockerException, IOException {
        Container container = containers.get(call);
        requireRunning(container);
        if (Views.state(containers.vms().line(container.id())).equals("paused")) {
            throw new DockerException(
                    DockerException.CONFLICT,
                    "Container %s is paused, unpause the container before exec"
                            .formatted(call.name("id")));
        }
        Fields order = new Fields(call.json());
        if (order.texts("Cmd").isEmpty()) {
            throw new DockerException(DockerException.BAD, "No exec command specified");
        }
        byte[] random = new byte[ID_BYTES];
        RandomGenerator.of("SecureRandom").nextBytes(random);
        String id = HexFormat.of().formatHex(random);
        synchronized (all) {
            Exec _ = all.put(id, new Exec(id, container, order));
        }
        call.json(201, Map.of("Id", id));
    }

    private void start(HttpExchange call) throws DockerException, IOException {
        Exec exec = find(call);
        Fields how = new Fields(call.json());
        Fields order = exec.order;
        requireRunning(exec.container);
        boolean terminal = order.flag("Tty");
        boolean detached = how.flag("Detach");
        // The client reads frames unless this request says otherwise.
        boolean raw = how.members().get("Tty") == null ? terminal : how.flag("Tty");
        if (!exec.begin()) {
            String message = "Error: Exec command %s is already running".formatted(exec.id);
            if (detached) {
                throw new DockerException(DockerException.CONFLICT, message);
            }
            tell(call.takeOver(raw), raw, message);
            return;
        }
        for (Fields each : List.of(order, how)) {
            Terminal.Size first = each.size("ConsoleSize");
            if (first != null) {
                exec.resize(first);
            }
        }
        int status = ExitStatus.REFUSED;
        try (ControlClient client = containers.vms().connect(exec.container.id())) {
            String user = order.text("User");
            String own = exec.container.config().text("User");
            Terminal.Size size;
            synchronized (exec) {
                size = exec.size;
            }
            Operations.ask(
                    client,
                    new Operation.Exec(
                            order.texts("Cmd"),
                            null,
                            order.texts("Env"),
                            emptyAsNull(order.text("WorkingDir")),
                            emptyAsNull(user.isEmpty() ? own : user),
                            terminal ? (long) size.rows() : null,
                            terminal ? (long) size.columns() : null,
                            false,
                            detached,
                            order.flag("Privileged")));
            ExecClient program = new ExecClient(client.connection());
            if (detached) {
                OutputStream nothing = OutputStream.nullOutputStream();
                status = program.run(null, nothing, nothing);
                call.nothing(200);
                return;
            }
            exec.runs(program);
            HttpConnection wire = call.takeOver(raw);
            OutputStream out = stream(wire, raw, Frames.OUTPUT);
            OutputStream errors = stream(wire, raw, Frames.ERRORS);
            OutputStream nothing = OutputStream.nullOutputStream();
            try {
                status =
                        program.run(
                                order.flag("AttachStdin") ? InputSource.of(wire.in()) : null,
                                order.flag("AttachStdout") ? out : nothing,
                                order.flag("AttachStderr") ? errors : nothing);
            } catch (CommandException e) {
                errors.write((e.getMessage() + "\n").getBytes(StandardCharsets.UTF_8));
            }
            exec.end(status);
            wire.endOutput();
        } catch (CommandException e) {
            if (detached || call.answered()) {
                throw e;
            }
            // A client that waits for a stream shows the status of an error, but not its text.
            status = CANNOT_RUN;
            exec.end(status);
            tell(call.takeOver(raw), raw, String.valueOf(e.getMessage()));
        } finally {
            exec.end(status);
        }
    }

    private static OutputStream stream(HttpConnection wire, boolean raw, int kind) {
        return raw ? wire.out() : Frames.stream(wire.out(), kind);
    }

    /** Sends an error as all the output of a program. */
    private static void tell(HttpConnection wire, boolean raw, String message) throws IOException {
        stream(wire, raw, Frames.ERRORS).write((message + "\n").getBytes(StandardCharsets.UTF_8));
        wire.endOutput();
    }

    private static @Nullable String emptyAsNull(String text) {
        return text.isEmpty() ? null : text;
    }

    private void resize(HttpExchange call) throws DockerException, IOException {
        find(call)
                .resize(
                        new Terminal.Size(
                                Math.clamp(call.number("h", 24), 1, 1000),
                                Math.clamp(call.number("w", 80), 1, 1000)));
        call.nothing(200);
    }

    private void inspect(HttpExchange call) throws DockerException, IOException {
        Exec exec = find(call);
        List<String> words = exec.order.texts("Cmd");
        Map<String, Object> process = new LinkedHashMap<>();
        process.put("tty", exec.order.flag("Tty"));
        process.put("entrypoint", words.getFirst());
        process.put("arguments", words.subList(1, words.size()));
        process.put("privileged", exec.order.flag("Privileged"));
        process.put("user", exec.order.text("User"));
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put("ID", exec.id);
        synchronized (exec) {
            members.put("Running", exec.running);
            members.put("ExitCode", exec.status);
        }
        members.put("ProcessConfig", process);
        members.put("OpenStdin", exec.order.flag("AttachStdin"));
        members.put("OpenStderr", exec.order.flag("AttachStderr"));
        members.put("OpenStdout", exec.order.flag("AttachStdout"));
        members.put("CanRemove", false);
        members.put("ContainerID", exec.container.id());
        members.put("DetachKeys", "");
        members.put("Pid", 0);
        call.json(200, members);
    }

    /** Programs of the container, without the kernel's and ours. */
    private void top(HttpExchange call) throws DockerException, IOException {
        Container container = containers.get(call);
        requireRunning(container);
        GuestOutput printed = new GuestOutput();
        int status = run(container, "exec /dev/.queztl/busybox ps -o pid,ppid,user,args", printed);
        if (status != 0) {
            throw new DockerException(
                    DockerException.FAILED, "the guest's ps failed (status %d).".formatted(status));
        }
        List<List<String>> processes = new ArrayList<>();
        for (String line : printed.toString(StandardCharsets.UTF_8).lines().skip(1).toList()) {
            String[] words = line.strip().split(" +", 4);
            boolean ours =
                    words.length < 4
                            || words[0].matches("[12]")
                            || words[1].equals("2")
                            || words[3].contains("/dev/.queztl/");
            if (!ours) {
                processes.add(List.of(words[2], words[0], words[1], words[3]));
            }
        }
        call.json(
                200,
                Map.of("Titles", List.of("UID", "PID", "PPID", "CMD"), "Processes", processes));
    }

    private int run(Container container, String script, OutputStream out) throws IOException {
        try (ControlClient client = containers.vms().connect(container.id())) {
            Operations.ask(client, Operation.Exec.script(script));
            return new ExecClient(client.connection())
                    .run(null, out, OutputStream.nullOutputStream());
        }
    }
}
