package io.queztl.daemon;

import io.queztl.base.CommandException;
import io.queztl.vmm.config.VmException;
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

/** What takes longer than a request: each has a number, and says how far it is. */
final class Tasks {
    /** The latest are remembered, done or not. */
    private static final int REMEMBERED = 1000;

    /** How long a request may wait for one, in seconds. */
    static final int MOST_SECONDS = 600;

    private final Map<Long, Task> all = new LinkedHashMap<>(); // guarded by this
    private long last; // guarded by this

    /** What a task does. */
    @FunctionalInterface
    interface Work {
        /**
         * Does it.
         *
         * @param progress told how far it is, a line each
         * @return what there is to say of it, or null
         */
        @Nullable Object run(Consumer<String> progress)
                throws Problem, IOException, InterruptedException;
    }

    /** One of them. */
    static final class Task {
        private final long id;
        private final String kind;
        private final @Nullable String vm;
        private final Instant begun = Instant.now();
        private final CountDownLatch done = new CountDownLatch(1);
        // guarded by this
        private @Nullable String progress;
        private @Nullable Object result;
        private @Nullable Problem problem;

        private Task(long id, String kind, @Nullable String vm) {
            this.id = id;
            this.kind = kind;
            this.vm = vm;
        }

        private void run(Work work) {
            Object made = null;
            Problem failed = null;
            try {
                made = work.run(this::progress);
            } catch (Problem e) {
                failed = e;
            } catch (CommandException e) {
                failed = Problem.of(e);
            } catch (VmException e) {
                failed = Problem.of(e);
            } catch (IOException
                    | InterruptedException
                    | RuntimeException
                    | StackOverflowError
                    | OutOfMemoryError e) {
                failed = Problem.bug(e);
            }
            if (failed != null) {
                failed.log("task %d (%s)".formatted(id, kind));
            }
            synchronized (this) {
                result = made;
                problem = failed;
            }
            done.countDown();
        }

        private synchronized void progress(String line) {
            progress = line;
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
            members.put("begun", begun.toString());
            members.put("state", !isDone() ? "running" : problem == null ? "done" : "failed");
            members.put("progress", progress);
            members.put("result", result);
            members.put("problem", problem == null ? null : problem.members());
            return members;
        }

        /** Waits for it; null if it takes longer, or has failed. */
        private void await(int seconds) throws InterruptedException {
            boolean _ = done.await(seconds, TimeUnit.SECONDS);
        }

        private synchronized @Nullable Problem problem() {
            return isDone() ? problem : null;
        }
    }

    /**
     * Begins one, and answers with it: as soon as it is done, or after as many seconds as the
     * request has in {@code wait}.
     */
    void answer(Exchange exchange, String kind, @Nullable String vm, Work work)
            throws Problem, IOException, InterruptedException {
        int seconds = exchange.number("wait", 0, MOST_SECONDS);
        Task task = begin(kind, vm, work);
        exchange.request().addIdleTimeoutListener(e -> false);
        task.await(seconds);
        Problem problem = task.problem();
        if (problem != null) {
            throw problem;
        }
        exchange.header("Location", "/v1/tasks/" + task.id);
        exchange.json(task.isDone() ? 200 : 202, task.members());
    }

    private synchronized Task begin(String kind, @Nullable String vm, Work work) {
        Task task = new Task(++last, kind, vm);
        all.put(task.id, task);
        if (all.size() > REMEMBERED) {
            // The oldest that is done; all of them may be at work.
            all.values().stream()
                    .filter(Task::isDone)
                    .findFirst()
                    .ifPresent(old -> all.remove(old.id));
        }
        Thread.ofVirtual().name("queztl-task-" + task.id).start(() -> task.run(work));
        return task;
    }

    /** Whether any is at work. */
    synchronized boolean busy() {
        return all.values().stream().anyMatch(task -> !task.isDone());
    }

    /** All that are remembered, the latest last. */
    synchronized List<Map<String, @Nullable Object>> list() {
        return new ArrayList<>(all.values().stream().map(Task::members).toList());
    }

    /** One of them, after as many seconds as the request has in {@code wait} at most. */
    void answer(Exchange exchange, String id) throws Problem, IOException, InterruptedException {
        Task task;
        synchronized (this) {
            task = id.matches("[0-9]{1,18}") ? all.get(Long.valueOf(id)) : null;
        }
        if (task == null) {
            throw new Problem(404, "there is no task '%s', or it is forgotten.".formatted(id));
        }
        exchange.request().addIdleTimeoutListener(e -> false);
        task.await(exchange.number("wait", 0, MOST_SECONDS));
        exchange.json(200, task.members());
    }
}
