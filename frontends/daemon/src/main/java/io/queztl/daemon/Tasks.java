package io.queztl.daemon;

import io.queztl.api.access.Role;
import io.queztl.api.cluster.MigrationProgress;
import io.queztl.base.json.RecordJson;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Operations that may outlast their request. Each task has an id and reports its progress. */
final class Tasks {
    /** How many recent tasks are listed. A running task is never dropped. */
    private static final int REMEMBERED = 1000;

    /** How long a request may wait for a task, in seconds. */
    static final int MOST_SECONDS = 600;

    private final Map<Long, Task> all = new LinkedHashMap<>(); // guarded by this
    private long last; // guarded by this

    /** What a task does. */
    @FunctionalInterface
    interface Work {
        /**
         * Runs the task.
         *
         * @return the result as JSON members, or null
         */
        @Nullable Object run(Progress progress) throws Problem, IOException, InterruptedException;
    }

    /** Receives a task's progress, as lines or as the figures of a migration. */
    interface Progress extends Consumer<String> {
        void migration(MigrationProgress figures);
    }

    /** One task. */
    static final class Task implements Progress {
        private final long id;
        private final String owner;
        private final String kind;
        private final @Nullable String vm;
        private final @Nullable String vmName;
        private final Instant begun = Instant.now();
        private final CountDownLatch done = new CountDownLatch(1);
        // guarded by this
        private @Nullable String progress;
        private @Nullable MigrationProgress migration;
        private @Nullable Object result;
        private @Nullable Problem problem;

        private Task(
                long id, String owner, String kind, @Nullable String vm, @Nullable String vmName) {
            this.vmName = vmName;
            this.owner = owner;
            this.id = id;
            this.kind = kind;
            this.vm = vm;
        }

        private void run(Work work) {
            Object value = null;
            Problem failed = null;
            try {
                value = work.run(this);
            } catch (Problem
                    | IOException
                    | InterruptedException
                    | RuntimeException
                    | StackOverflowError
                    | OutOfMemoryError e) {
                failed = Problem.of(e);
            }
            if (failed != null) {
                failed.log("task %d (%s)".formatted(id, kind));
            }
            synchronized (this) {
                result = value;
                problem = failed;
            }
            done.countDown();
        }

        @Override
        public synchronized void accept(String line) {
            progress = line;
        }

        @Override
        public synchronized void migration(MigrationProgress figures) {
            progress = "%s: %s".formatted(figures.vm(), figures.phase());
            migration = figures;
        }

        private boolean isVisibleTo(Caller caller) {
            return caller.has(Role.ADMIN) || caller.name().equals(owner);
        }

        private boolean isDone() {
            return done.getCount() == 0;
        }

        /** The members of its JSON object. */
        synchronized Map<String, @Nullable Object> members() {
            Map<String, @Nullable Object> members = new LinkedHashMap<>();
            members.put("id", id);
            members.put("kind", kind);
            members.put("vm", vm);
            members.put("vmName", vmName);
            members.put("who", owner);
            members.put("begun", begun.toString());
            members.put("state", !isDone() ? "running" : problem == null ? "done" : "failed");
            members.put("progress", progress);
            if (migration != null) {
                members.put("migration", RecordJson.PLAIN.write(migration));
            }
            members.put("result", result);
            members.put("problem", problem == null ? null : problem.members());
            return members;
        }

        /** Waits until the task is done, or the time is up. */
        private void await(int seconds) throws InterruptedException {
            done.await(seconds, TimeUnit.SECONDS);
        }

        private synchronized @Nullable Problem problem() {
            return isDone() ? problem : null;
        }
    }

    /**
     * Starts a task, and responds with it when it is done or after the {@code wait} seconds of the
     * request.
     */
    void start(Exchange exchange, String kind, @Nullable String vm, Work work)
            throws Problem, IOException, InterruptedException {
        int seconds = exchange.number("wait", 0, MOST_SECONDS);
        Task task =
                begin(exchange.caller(), kind, vm, vm == null ? null : exchange.vmName(vm), work);
        exchange.request().addIdleTimeoutListener(e -> false);
        task.await(seconds);
        Problem problem = task.problem();
        if (problem != null) {
            throw problem;
        }
        exchange.header("Location", "/v1/tasks/" + task.id);
        exchange.json(task.isDone() ? 200 : 202, task.members());
    }

    private synchronized Task begin(
            Caller caller, String kind, @Nullable String vm, @Nullable String vmName, Work work) {
        Task task = new Task(++last, caller.name(), kind, vm, vmName);
        all.put(task.id, task);
        if (all.size() > REMEMBERED) {
            // Drop the oldest finished task, if there is one.
            all.values().stream()
                    .filter(Task::isDone)
                    .findFirst()
                    .ifPresent(old -> all.remove(old.id));
        }
        Thread.ofVirtual().name("queztl-task-" + task.id).start(() -> task.run(work));
        return task;
    }

    /** Whether any task is running. */
    synchronized boolean busy() {
        return all.values().stream().anyMatch(task -> !task.isDone());
    }

    /**
     * The recent tasks of a caller, or for an admin all; oldest first.
     *
     * @param brief leave their results out
     */
    synchronized List<Map<String, @Nullable Object>> list(Caller caller, boolean brief) {
        List<Map<String, @Nullable Object>> tasks = new ArrayList<>();
        for (Task task : all.values()) {
            if (task.isVisibleTo(caller)) {
                Map<String, @Nullable Object> members = task.members();
                if (brief) {
                    members.remove("result");
                }
                tasks.add(members);
            }
        }
        return tasks;
    }

    /** Responds with a task, when it is done or after the {@code wait} seconds of the request. */
    void show(Exchange exchange, String id) throws Problem, IOException, InterruptedException {
        Task task;
        synchronized (this) {
            task = id.matches("[0-9]{1,18}") ? all.get(Long.valueOf(id)) : null;
        }
        if (task == null || !task.isVisibleTo(exchange.caller())) {
            throw new Problem(404, "task '%s' does not exist, or has expired.".formatted(id));
        }
        exchange.request().addIdleTimeoutListener(e -> false);
        task.await(exchange.number("wait", 0, MOST_SECONDS));
        exchange.json(200, task.members());
    }
}
