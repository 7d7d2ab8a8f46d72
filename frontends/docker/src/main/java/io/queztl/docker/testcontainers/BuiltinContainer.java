package io.queztl.docker.testcontainers;

import io.queztl.base.json.JsonObject;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** The life cycle of a container whose program is a {@link BuiltinService}. Thread-safe. */
final class BuiltinContainer {
    /** The exit status after SIGKILL. */
    static final int KILLED = 137;

    /** How long a stopped one is listed: killed tests never remove theirs. */
    static final Duration REMEMBERED = Duration.ofHours(1);

    private static final int POLL_MILLIS = 100;

    private final String id;
    private final BuiltinImage image;
    private final JsonObject request;
    private final Instant created = Instant.now();
    private final Engine engine;

    /** The networks that clients have put it in, by name or id. All lead to it. */
    private final Set<String> networks = ConcurrentHashMap.newKeySet();

    private volatile String name;
    private volatile State state = new State("created", 0, 0, null, null, List.of());
    private volatile @Nullable BuiltinService service;

    /** What it needs of the engine. */
    interface Engine {
        BuiltinService newService(BuiltinContainer container);

        /** Records an event; the action {@code destroy} also forgets the container. */
        void report(BuiltinContainer container, String action);
    }

    /**
     * Its state at one time.
     *
     * @param status as Docker names it, or {@code removed}
     * @param port on the host
     * @param starts the times of all its starts
     */
    record State(
            String status,
            int port,
            int exitStatus,
            @Nullable Instant started,
            @Nullable Instant ended,
            List<Instant> starts) {
        boolean isActive() {
            return status.equals("running") || status.equals("paused");
        }

        boolean is(String other) {
            return status.equals(other);
        }

        private State with(String other) {
            return new State(other, port, exitStatus, started, ended, starts);
        }
    }

    BuiltinContainer(
            String id, String name, BuiltinImage image, JsonObject request, Engine engine) {
        this.id = id;
        this.name = name;
        this.image = image;
        this.request = request;
        this.engine = engine;
        networks.add(request.object("HostConfig").text("NetworkMode"));
        networks.addAll(request.object("NetworkingConfig").object("EndpointsConfig").names());
    }

    String id() {
        return id;
    }

    String name() {
        return name;
    }

    BuiltinImage image() {
        return image;
    }

    /** The request that created it. */
    JsonObject request() {
        return request;
    }

    Instant created() {
        return created;
    }

    Set<String> networks() {
        return networks;
    }

    State state() {
        return state;
    }

    /** Null unless it is running or paused. */
    @Nullable BuiltinService service() {
        return service;
    }

    Map<String, String> labels() {
        Map<String, String> labels = new LinkedHashMap<>(image.labels());
        labels.putAll(request.strings("Labels"));
        return labels;
    }

    /** Its variables, and those of its image. */
    List<String> variables() {
        List<String> all = new ArrayList<>(request.textOrTexts("Env"));
        if (variable("PATH").isEmpty()) {
            all.add(BuiltinImage.PATH);
        }
        return all;
    }

    /** The value of one of its variables; empty if it has none. */
    String variable(String variable) {
        return request.textOrTexts("Env").stream()
                .filter(each -> each.startsWith(variable + "="))
                .map(each -> each.substring(variable.length() + 1))
                .findFirst()
                .orElse("");
    }

    void rename(String other) {
        name = other;
        engine.report(this, "rename");
    }

    /** Returns false if it is running already. */
    synchronized boolean start() throws IOException {
        if (state.isActive() || state.is("removed")) {
            return false;
        }
        BuiltinService next = engine.newService(this);
        next.start();
        service = next;
        List<Instant> starts = new ArrayList<>(state.starts);
        starts.add(Instant.now());
        state = new State("running", next.port(), 0, starts.getLast(), null, List.copyOf(starts));
        engine.report(this, "start");
        Thread.ofVirtual().name("queztl-docker-builtin").start(() -> watch(next));
        return true;
    }

    /** A service ends by itself once its clients have left. */
    private void watch(BuiltinService watched) {
        try {
            while (watched.runs()) {
                Thread.sleep(POLL_MILLIS);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        synchronized (this) {
            if (watched.equals(service)) {
                stop(0);
            }
        }
    }

    /** Returns false if it is not running. */
    synchronized boolean stop(int exitStatus) {
        boolean ended = end(exitStatus);
        if (ended && request.object("HostConfig").flag("AutoRemove")) {
            remove();
        }
        return ended;
    }

    private boolean end(int exitStatus) {
        if (!(service instanceof BuiltinService running)) {
            return false;
        }
        service = null;
        running.close();
        state = new State("exited", 0, exitStatus, state.started, Instant.now(), state.starts);
        engine.report(this, "die");
        return true;
    }

    synchronized void restart() throws IOException {
        end(0);
        start();
        engine.report(this, "restart");
    }

    /** Returns false if it is not in the opposite state. */
    synchronized boolean pause(boolean paused) {
        if (!(service instanceof BuiltinService running) || state.is("paused") == paused) {
            return false;
        }
        running.pause(paused);
        state = state.with(paused ? "paused" : "running");
        engine.report(this, paused ? "pause" : "unpause");
        return true;
    }

    /** Kills it if need be. */
    synchronized void remove() {
        end(KILLED);
        if (!state.is("removed")) {
            engine.report(this, "destroy");
            state = state.with("removed");
        }
    }
}
