package io.queztl.docker.testcontainers;

import io.queztl.base.CommandException;
import io.queztl.base.process.Durations;
import io.queztl.base.process.ServiceLoop;
import io.queztl.docker.cluster.ContainerQuery;
import io.queztl.docker.cluster.MigratedContainers;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.Containers;
import io.queztl.docker.http.DockerException;
import io.queztl.linux.Log;
import io.queztl.linux.PendingConnections;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The built-in replacement for Ryuk, Testcontainers' clean-up container, which saves the start of a
 * VM. Tests hold a connection to it; shortly after the last one closes, it deletes everything that
 * they created.
 */
final class Reaper implements BuiltinService {

    private static final int MAX_LINE = 1 << 16;

    /** Limits for the clients that have not named this container's session. */
    private static final int MAX_STRANGERS = 256, MAX_FOREIGN_FILTERS = 256;

    /** The minimum length of a session id; Testcontainers for Node.js has the shortest. */
    private static final int LONG = 12;

    private final Containers containers;
    private final String name;
    private final Timeouts timeouts;
    private final Consumer<Map<String, String>> builtins;
    private final PendingConnections strangers = new PendingConnections(MAX_STRANGERS);

    private final ReentrantLock lock = new ReentrantLock();
    private final Condition changed = lock.newCondition();
    // guarded by the lock
    private final Set<Map<String, String>> ownFilters = new LinkedHashSet<>();
    private final Set<Map<String, String>> foreignFilters = new LinkedHashSet<>();

    /**
     * The connections that have named this container's session, and those that have named another.
     */
    private int owners, others;

    private boolean hasOwner;
    private boolean closed;
    private boolean paused;
    private @Nullable ServerSocket listener;

    /** How long it waits for its first client, and for another one after the last has left. */
    record Timeouts(Duration first, Duration again) {
        static final Timeouts DEFAULT =
                new Timeouts(Duration.ofSeconds(60), Duration.ofSeconds(10));

        /** Reads Ryuk's variables. */
        static Timeouts of(BuiltinContainer container) {
            return new Timeouts(
                    read(container, "RYUK_CONNECTION_TIMEOUT", DEFAULT.first),
                    read(container, "RYUK_RECONNECTION_TIMEOUT", DEFAULT.again));
        }

        private static Duration read(
                BuiltinContainer container, String variable, Duration otherwise) {
            String text = container.variable(variable);
            if (text.isEmpty()) {
                return otherwise;
            }
            if (!(Durations.parse(text) instanceof Duration duration)) {
                throw CommandException.usage(
                        "invalid value '%s' of %s; expected a duration such as 10s or 1m30s."
                                .formatted(text, variable));
            }
            return duration;
        }
    }

    /**
     * @param name of the container, which clients end with that of their session
     * @param builtins removes the built-in containers that have some labels
     */
    Reaper(
            Containers containers,
            String name,
            Timeouts timeouts,
            Consumer<Map<String, String>> builtins) {
        this.containers = containers;
        this.name = name;
        this.timeouts = timeouts;
        this.builtins = builtins;
    }

    @Override
    public void pause(boolean value) {
        lock.lock();
        try {
            paused = value;
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    @Override
    public int port() {
        lock.lock();
        try {
            return listener == null || closed ? 0 : listener.getLocalPort();
        } finally {
            lock.unlock();
        }
    }

    @Override
    public void start() throws IOException {
        lock.lock();
        try {
            if (listener != null) {
                return;
            }
            ServerSocket open =
                    new ServerSocket(0, 2 * MAX_STRANGERS, InetAddress.getLoopbackAddress());
            listener = open;
            Thread.ofVirtual().name("queztl-reaper").start(() -> accept(open));
            Thread.ofVirtual().name("queztl-reaper-end").start(this::await);
        } finally {
            lock.unlock();
        }
    }

    private void accept(ServerSocket open) {
        ServiceLoop.run(
                "accepting Ryuk's clients",
                () -> {
                    try {
                        Socket client = open.accept();
                        strangers.add(client);
                        Thread.ofVirtual().name("queztl-reaper-client").start(() -> serve(client));
                        return true;
                    } catch (IOException e) {
                        if (open.isClosed()) {
                            return false;
                        }
                        throw e;
                    }
                });
    }

    private void count(Role role, int more) {
        lock.lock();
        try {
            owners += role == Role.OWNER ? more : 0;
            others += role == Role.OTHER ? more : 0;
            hasOwner |= role == Role.OWNER;
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    /** What a client has named: no session, another one, or this container's. */
    private enum Role {
        UNKNOWN,
        OTHER,
        OWNER
    }

    /** Returns false if other sessions have too many filters. */
    private boolean add(Map<String, String> labels, Role role) {
        lock.lock();
        try {
            Set<Map<String, String>> filters = role == Role.OWNER ? ownFilters : foreignFilters;
            if (role == Role.OWNER || filters.size() < MAX_FOREIGN_FILTERS) {
                filters.add(labels);
            }
            return filters.contains(labels);
        } finally {
            lock.unlock();
        }
    }

    /**
     * Reads label filters in URL query syntax, one per line, and acknowledges each. Other users of
     * this host can connect but do not know a session id. So each line must name a session until
     * the client has named this container's; after that any filter is accepted, such as a Compose
     * project.
     */
    private void serve(Socket client) {
        Role role = Role.UNKNOWN;
        try (client;
                BufferedReader in =
                        new BufferedReader(
                                new InputStreamReader(
                                        client.getInputStream(), StandardCharsets.UTF_8))) {

            for (String line = line(in); line != null; line = line(in)) {
                Map<String, String> labels = labels(line);
                if (labels == null) {
                    return;
                }
                String session = Sessions.ofFilter(labels);
                if (role != Role.OWNER && session.length() < LONG) {
                    return;
                }
                if (role != Role.OWNER) {
                    Role next = isOwn(session) ? Role.OWNER : Role.OTHER;
                    count(next, 1);
                    count(role, -1);
                    role = next;
                }
                if (role == Role.OWNER) {
                    strangers.remove(client);
                }
                if (!add(labels, role)) {
                    return;
                }
                client.getOutputStream().write("ACK\n".getBytes(StandardCharsets.US_ASCII));
            }
        } catch (IOException e) {
            // Counts as a disconnect: the test may have been killed.
        } finally {
            strangers.remove(client);
            count(role, -1);
        }
    }

    private boolean isOwn(String session) {
        return name.endsWith("-" + session) || name.endsWith("_" + session);
    }

    /** The next line, truncated just past the maximum length; null at the end of the stream. */
    private static @Nullable String line(BufferedReader in) throws IOException {
        StringBuilder line = new StringBuilder();
        int c = in.read();
        if (c < 0) {
            return null;
        }
        for (; c >= 0 && c != '\n' && line.length() <= MAX_LINE; c = in.read()) {
            line.append((char) c);
        }
        return line.toString().stripTrailing();
    }

    /** The labels of a filter line; null if the line has anything else. */
    private static @Nullable Map<String, String> labels(String line) {
        Map<String, String> labels = new LinkedHashMap<>();
        if (line.length() > MAX_LINE) {
            return null;
        }
        for (String part : line.split("&", -1)) {
            String text;
            try {
                text = URLDecoder.decode(part, StandardCharsets.UTF_8);
            } catch (IllegalArgumentException e) {
                return null;
            }
            int equals = text.indexOf('=', "label=".length());
            if (!text.startsWith("label=") || equals < 0) {
                return null;
            }
            String label = text.substring("label=".length(), equals);
            String value = text.substring(equals + 1);
            labels.put(label, value);
        }
        return labels;
    }

    /**
     * Clients of other sessions, which any user can claim to be, postpone only their own clean-up.
     */
    private void await() {
        try {
            if (awaitNone(() -> hasOwner ? owners : others, timeouts.first)) {
                do {
                    reap();
                } while (isInUse() && awaitNone(() -> owners + others, timeouts.again));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            close();
        }
    }

    /**
     * Waits until there have been no such clients for a while; returns false if this was closed.
     */
    private boolean awaitNone(IntSupplier clients, Duration time) throws InterruptedException {
        lock.lock();
        try {
            long left = time.toNanos();
            while (!closed && left > 0) {
                if (paused || clients.getAsInt() > 0) {
                    changed.await();
                    left = timeouts.again.toNanos();
                } else {
                    left = changed.awaitNanos(left);
                    if (!ownFilters.isEmpty()) {
                        left = Math.min(left, timeouts.again.toNanos());
                    }
                }
            }
            return !closed;
        } finally {
            lock.unlock();
        }
    }

    private boolean isInUse() {
        lock.lock();
        try {
            return !foreignFilters.isEmpty();
        } finally {
            lock.unlock();
        }
    }

    private void reap() throws InterruptedException {
        List<Map<String, String>> all;
        lock.lock();
        try {
            all = new ArrayList<>(ownFilters);
            ownFilters.clear();
            if (others == 0) {
                all.addAll(foreignFilters);
                foreignFilters.clear();
            }
        } finally {
            lock.unlock();
        }
        for (Map<String, String> labels : all) {
            try {
                List<Container> here = containers.list();
                for (Container each : here) {
                    if (each.labels().entrySet().containsAll(labels.entrySet())) {
                        remove(each);
                    }
                }
                removeMigrated(labels, here);
                builtins.accept(labels);
                containers.networks().removeUnused(labels);
                containers.volumes().removeUnused(labels);
                containers.images().removeUnused(containers, labels);
            } catch (IOException | CommandException e) {
                Log.warn(
                        Reaper.class,
                        "cannot remove the resources of a test session",
                        e,
                        "they stay; remove them with 'docker system prune'");
            }
        }
    }

    private void removeMigrated(Map<String, String> labels, List<Container> here)
            throws InterruptedException {
        List<String> pairs = new ArrayList<>();
        labels.forEach((name, value) -> pairs.add(name + "=" + value));
        ContainerQuery query = new ContainerQuery(Map.of("label", pairs), null, null, true, false);
        for (MigratedContainers.Entry each : containers.listMigrated(query, here)) {
            try {
                containers.migrated().remove(each, true);
            } catch (CommandException e) {
                Log.warn(
                        Reaper.class,
                        "cannot remove container %.12s of a test session on another node"
                                .formatted(each.id()),
                        e,
                        "remove it with 'docker rm -f'");
            }
        }
    }

    private void remove(Container container) throws InterruptedException {
        try {
            containers.remove(container, true);
            containers.removeVolumes(container);
        } catch (CommandException | DockerException e) {
            container
                    .vm()
                    .warn(
                            Reaper.class,
                            "cannot remove this container of a test session",
                            e,
                            "remove it with 'docker rm -f'");
        }
    }

    @Override
    public void close() {
        lock.lock();
        try {
            closed = true;
            changed.signalAll();
            if (listener != null) {
                listener.close();
            }
        } catch (IOException e) {
            // The listener is unusable either way.
        } finally {
            lock.unlock();
        }
    }
}
