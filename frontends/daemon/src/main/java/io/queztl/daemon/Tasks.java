package io.queztl.daemon;

import io.queztl.api.rpc.RpcJson;
import io.queztl.api.task.TaskLog;
import io.queztl.base.files.Home;
import io.queztl.base.json.RecordJson;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Operations that may outlast their request, and those that the daemon starts itself. */
final class Tasks implements TaskLog {
    /**
     * How many tasks of requests are listed, and how many scheduled ones, which thus never displace
     * one that a client polls. A running task is never dropped.
     */
    static final int REMEMBERED = 1000, REMEMBERED_SCHEDULED = 200;

    /** How long a request may wait for a task, in seconds. */
    static final int MOST_SECONDS = 600;

    private final RecordJson json;
    private final Map<Long, Task> all = new LinkedHashMap<>(); // guarded by this
    private long last; // guarded by this

    /** What the task of a request does. */
    @FunctionalInterface
    interface Requested {
        Outcome run(Task progress) throws Problem, IOException, InterruptedException;
    }

    Tasks(Home home) {
        json = RpcJson.of(home);
    }

    /**
     * Starts a task for a VM, and responds with it when it has ended or after the {@code wait}
     * seconds of the request.
     */
    void start(Exchange exchange, String kind, String vm, Requested work)
            throws Problem, IOException, InterruptedException {
        String who = exchange.caller().name();
        start(exchange, new Task.Order(kind, exchange.vmName(vm), vm, who, false), work);
    }

    /** Like {@link #start}, for a node, a backup or another subject. */
    void startWithoutVm(Exchange exchange, String kind, String subject, Requested work)
            throws Problem, IOException, InterruptedException {
        start(exchange, new Task.Order(kind, subject, null, exchange.caller().name(), false), work);
    }

    private void start(Exchange exchange, Task.Order order, Requested work)
            throws Problem, IOException, InterruptedException {
        int seconds = exchange.number("wait", 0, MOST_SECONDS);
        Task task = add(order);
        Thread.ofVirtual().name("queztl-task-" + task.id()).start(() -> perform(task, work));
        exchange.request().addIdleTimeoutListener(e -> false);
        task.await(seconds);
        exchange.header("Location", "/v1/tasks/" + task.id());
        Outcome outcome = task.outcome();
        if (outcome != null && outcome.result() == null && outcome.problem() instanceof Problem p) {
            throw p.with(task.info().warnings());
        }
        exchange.json(outcome == null ? 202 : 200, members(task));
    }

    private static void perform(Task task, Requested work) {
        try {
            task.end(work.run(task));
        } catch (Problem
                | IOException
                | InterruptedException
                | RuntimeException
                | StackOverflowError
                | OutOfMemoryError e) {
            Problem.of(e).log("task %d (%s)".formatted(task.id(), task.order().kind()));
            task.end(Outcome.of(e));
        }
    }

    @Override
    public void run(String kind, String subject, String who, Work work)
            throws InterruptedException {
        Task task = add(new Task.Order(kind, subject, null, who, true));
        try {
            task.end(Outcome.done(null, work.run(task)));
        } catch (InterruptedException | RuntimeException | Error e) {
            task.end(Outcome.of(e));
            throw e;
        }
    }

    private synchronized Task add(Task.Order order) {
        Task task = new Task(++last, order);
        all.put(task.id(), task);
        List<Task> alike =
                all.values().stream()
                        .filter(each -> each.order().scheduled() == order.scheduled())
                        .toList();
        if (alike.size() > (order.scheduled() ? REMEMBERED_SCHEDULED : REMEMBERED)) {
            alike.stream()
                    .filter(each -> each.outcome() != null)
                    .findFirst()
                    .ifPresent(oldest -> all.remove(oldest.id()));
        }
        return task;
    }

    /** Whether any task is running. */
    synchronized boolean busy() {
        return all.values().stream().anyMatch(task -> task.outcome() == null);
    }

    /** The recent tasks of a caller, or for an admin all; oldest first. */
    synchronized List<Task> of(Caller caller) {
        return all.values().stream().filter(task -> task.isVisibleTo(caller)).toList();
    }

    /** The members of a task's JSON object. */
    Map<String, @Nullable Object> members(Task task) {
        return task.members(json);
    }
}
