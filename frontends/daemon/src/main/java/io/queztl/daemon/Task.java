package io.queztl.daemon;

import io.queztl.api.access.Role;
import io.queztl.api.cluster.MigrationProgress;
import io.queztl.api.request.Failures;
import io.queztl.api.task.TaskInfo;
import io.queztl.api.task.Warnings;
import io.queztl.base.json.RecordJson;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** One of the {@link Tasks}. It receives the lines of its operation's progress. Thread-safe. */
final class Task implements Consumer<String> {
    /** Further warnings are only counted. */
    private static final int MOST_WARNING_CHARS = 32 << 10;

    private final long id;
    private final Order order;
    private final Instant begun = Instant.now();
    private final CountDownLatch over = new CountDownLatch(1);

    // All guarded by this.
    private final Set<String> warnings = new LinkedHashSet<>();
    private int warningChars;
    private long omittedWarnings;
    private @Nullable String progress;
    private @Nullable MigrationProgress migration;
    private @Nullable Outcome outcome;
    private @Nullable Instant ended;

    /**
     * What a task is for; see {@link TaskInfo}.
     *
     * @param vm the id or name by which the request has named a VM, which is the subject then
     * @param scheduled whether the daemon has started it, and no request
     */
    record Order(String kind, String subject, @Nullable String vm, String who, boolean scheduled) {}

    Task(long id, Order order) {
        this.id = id;
        this.order = order;
    }

    long id() {
        return id;
    }

    Order order() {
        return order;
    }

    @Override
    public synchronized void accept(String line) {
        if (!(Warnings.in(line) instanceof String warning)) {
            progress = line;
        } else if (warningChars >= MOST_WARNING_CHARS) {
            omittedWarnings++;
        } else {
            String text = String.valueOf(Failures.shortened(warning));
            warningChars += warnings.add(text) ? text.length() : 0;
        }
    }

    /** Receives the figures of a migration. */
    synchronized void migration(MigrationProgress figures) {
        progress = "%s: %s".formatted(figures.vm(), figures.phase());
        migration = figures;
    }

    synchronized void end(Outcome how) {
        outcome = how;
        ended = Instant.now();
        over.countDown();
    }

    /** Returns null while it runs. */
    synchronized @Nullable Outcome outcome() {
        return outcome;
    }

    /** Waits until it has ended, or the time is up. */
    void await(int seconds) throws InterruptedException {
        boolean _ = over.await(seconds, TimeUnit.SECONDS);
    }

    boolean isVisibleTo(Caller caller) {
        return caller.has(Role.ADMIN) || !order.scheduled && caller.name().equals(order.who);
    }

    synchronized TaskInfo info() {
        List<String> all = new ArrayList<>(warnings);
        if (omittedWarnings > 0) {
            all.add("%d further warnings are left out.".formatted(omittedWarnings));
        }
        return new TaskInfo(
                id,
                order.kind,
                order.subject,
                null,
                order.who,
                begun,
                ended,
                outcome == null ? TaskInfo.RUNNING : outcome.state(),
                progress,
                outcome == null ? null : Failures.shortened(outcome.summary()),
                all);
    }

    /** The members of its JSON object. */
    synchronized Map<String, @Nullable Object> members(RecordJson json) {
        Map<String, @Nullable Object> members = new LinkedHashMap<>(json.write(info()));
        members.put("vm", order.vm);
        members.put("vmName", order.vm == null ? null : order.subject);
        members.put("progress", progress);
        if (migration != null) {
            members.put("migration", RecordJson.PLAIN.write(migration));
        }
        members.put("result", outcome == null ? null : outcome.result());
        members.put(
                "problem",
                outcome != null && outcome.problem() instanceof Problem problem
                        ? problem.members()
                        : null);
        return members;
    }
}
