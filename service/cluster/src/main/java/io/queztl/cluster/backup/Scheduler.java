package io.queztl.cluster.backup;

import io.queztl.api.backup.BackupPlace;
import io.queztl.api.backup.ScheduleInfo;
import io.queztl.base.CommandException;
import io.queztl.base.process.NodeLog;
import io.queztl.base.process.ServiceLoop;
import io.queztl.store.backup.BackupResults;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Takes and verifies the scheduled backups of this node. Each place has one lane for backups and
 * one for verification, so a place that is slow or hangs delays no other. Thread-safe.
 */
final class Scheduler {
    /** How soon a new VM is noticed. */
    private static final long SCAN_SECONDS = 5;

    /** The wait after a failure doubles from the first to the last, or to the interval. */
    private static final long FIRST_RETRY_SECONDS = 10, LAST_RETRY_SECONDS = 300;

    /** The last wait of a verification, which reads much, and most of whose failures last. */
    private static final long VERIFY_RETRY_SECONDS = 6 * 3600;

    /** The bounds of how long a lane may make no progress before that is shown as a problem. */
    private static final long LEAST_STALL_SECONDS = 10, MOST_STALL_SECONDS = 60;

    private final Supplier<List<Duty>> duties;
    private final Task task;
    private final ScheduleStore book;
    private final Results results;
    private final InstantSource clock;
    private final NodeLog log;

    /** The lanes that are at work, with their current jobs. */
    private final Map<Lane, BackupJob> busy = new ConcurrentHashMap<>();

    private final Set<Thread> threads = ConcurrentHashMap.newKeySet();
    private final Map<Turn, Failure> failures = new ConcurrentHashMap<>();

    /** Takes a backup and applies the retention, or verifies the backups. */
    @FunctionalInterface
    interface Task {
        void run(Duty duty, boolean verification, BackupJob job) throws InterruptedException;
    }

    private record Lane(String place, boolean verification) {}

    private record Turn(String what, String change, boolean verification) {
        Turn(Duty duty, boolean verification) {
            this(duty.key(), duty.change(), verification);
        }
    }

    private record Failure(Instant time, long waitSeconds) {}

    Scheduler(
            Supplier<List<Duty>> duties,
            Task task,
            ScheduleStore book,
            Results results,
            InstantSource clock,
            NodeLog log) {
        this.duties = duties;
        this.task = task;
        this.book = book;
        this.results = results;
        this.clock = clock;
        this.log = log;
    }

    /** Runs until the thread is interrupted. */
    void run(Semaphore wakeUps) {
        ServiceLoop.run(
                "taking scheduled backups",
                log,
                () -> {
                    List<Duty> all = duties.get();
                    startDue(all);
                    long seconds = SCAN_SECONDS;
                    for (Duty duty : all) {
                        seconds = Math.min(seconds, duty.plan().everySeconds());
                    }
                    boolean _ = wakeUps.tryAcquire(seconds, TimeUnit.SECONDS);
                    wakeUps.drainPermits();
                    return true;
                });
        threads.forEach(Thread::interrupt);
    }

    /** Starts what is due in the lanes that are idle, and returns their threads. */
    synchronized List<Thread> startDue(List<Duty> all) {
        Set<String> keys = all.stream().map(Duty::key).collect(Collectors.toSet());
        results.retain(keys);
        failures.keySet().removeIf(turn -> !keys.contains(turn.what()));
        Map<Lane, List<Duty>> due = new HashMap<>();
        for (Duty duty : all) {
            for (boolean verification : List.of(false, true)) {
                Lane lane = new Lane(duty.plan().place().key(), verification);
                if (!busy.containsKey(lane) && isDue(duty, verification)) {
                    due.computeIfAbsent(lane, _ -> new ArrayList<>()).add(duty);
                }
            }
        }
        List<Thread> started = new ArrayList<>();
        due.forEach((lane, work) -> {
            Thread thread =
                    Thread.ofPlatform()
                            .daemon()
                            .name("queztl-schedule")
                            .unstarted(() -> runLane(lane, work));
            busy.put(lane, new BackupJob());
            threads.add(thread);
            thread.start();
            started.add(thread);
        });
        return started;
    }

    private boolean isDue(Duty duty, boolean verification) {
        BackupResults.Result result = results.of(duty);
        if (verification && (every(duty, true) == 0 || result.backup().succeeded() == null)) {
            return false;
        }
        if (failures.get(new Turn(duty, verification)) instanceof Failure failure) {
            return hasPassed(failure.time(), failure.waitSeconds());
        }
        BackupResults.Progress last = verification ? result.verification() : result.backup();
        return last.succeeded() == null
                || last.problem() != null
                || (!verification && !result.change().equals(duty.change()))
                || hasPassed(last.succeeded(), every(duty, verification));
    }

    private static long every(Duty duty, boolean verification) {
        return verification ? duty.plan().verifyEverySeconds() : duty.plan().everySeconds();
    }

    /** A time in the future comes from a wrong clock, and must not suspend the schedule. */
    private boolean hasPassed(Instant since, long seconds) {
        Instant now = clock.instant();
        return since.isAfter(now) || !since.plusSeconds(seconds).isAfter(now);
    }

    private void runLane(Lane lane, List<Duty> work) {
        try {
            for (Duty duty : work) {
                BackupJob job = new BackupJob();
                busy.put(lane, job);
                runTurn(duty, lane.verification(), job);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            busy.remove(lane);
            threads.remove(Thread.currentThread());
        }
    }

    private void runTurn(Duty duty, boolean verification, BackupJob job)
            throws InterruptedException {
        Turn turn = new Turn(duty, verification);
        Instant began = clock.instant();
        try {
            if (book.read().change(duty.schedule()).equals(duty.change())) {
                task.run(duty, verification, job);
                failures.remove(turn);
                results.record(duty, verification, new BackupResults.Progress(began, null));
            }
        } catch (RuntimeException e) {
            String problem =
                    e instanceof CommandException ? String.valueOf(e.getMessage()) : e.toString();
            log.warn(problem);
            long wait =
                    failures.get(turn) instanceof Failure last
                            ? Math.min(
                                    2 * last.waitSeconds(),
                                    verification ? VERIFY_RETRY_SECONDS : LAST_RETRY_SECONDS)
                            : FIRST_RETRY_SECONDS;
            wait = Math.min(wait, every(duty, verification));
            failures.put(turn, new Failure(clock.instant(), wait));
            BackupResults.Result last = results.of(duty);
            Instant succeeded = (verification ? last.verification() : last.backup()).succeeded();
            results.record(duty, verification, new BackupResults.Progress(succeeded, problem));
        }
    }

    /** Describes a duty of this node. */
    ScheduleInfo info(Duty duty, Map<String, String> names) {
        BackupResults.Result result = results.of(duty);
        String problem =
                Stream.of(
                                stall(duty, false),
                                result.backup().problem(),
                                every(duty, true) == 0 ? null : result.verification().problem(),
                                stall(duty, true))
                        .filter(Objects::nonNull)
                        .findFirst()
                        .orElse(null);
        return duty.info(
                names, result.backup().succeeded(), result.verification().succeeded(), problem);
    }

    private @Nullable String stall(Duty duty, boolean verification) {
        BackupPlace place = duty.plan().place();
        long seconds =
                busy.get(new Lane(place.key(), verification)) instanceof BackupJob job
                        ? job.silence().toSeconds()
                        : 0;
        long limit =
                Math.clamp(duty.plan().everySeconds(), LEAST_STALL_SECONDS, MOST_STALL_SECONDS);
        return seconds < limit
                ? null
                : "the work in %s has made no progress for %d s; check that place."
                        .formatted(place, seconds);
    }
}
