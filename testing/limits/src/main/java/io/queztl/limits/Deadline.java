package io.queztl.limits;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * Ends the work of the thread that creates it when a limit has passed. An interrupt does not end a
 * read from a pipe, so it takes up to three steps, with a grace period between them:
 *
 * <ol>
 *   <li>It prints all stacks, kills the processes that the test has started, and interrupts it.
 *   <li>It kills the processes that tests share, too.
 *   <li>It halts this JVM, which fails the build.
 * </ol>
 */
final class Deadline {
    private static final long GRACE_SECONDS = Long.getLong("queztl.test.grace", 30);
    private static final int EXIT_STATUS = 124;

    private static final ScheduledThreadPoolExecutor TIMER =
            new ScheduledThreadPoolExecutor(
                    1, Thread.ofPlatform().name("test-deadlines").daemon().factory());

    static {
        TIMER.setRemoveOnCancelPolicy(true);
    }

    private final Thread thread = Thread.currentThread();
    private final String message;
    private final long since;

    // Guarded by this.
    private Future<?> nextStep;
    private boolean passed;
    private boolean ended;

    /**
     * @param since the start of the test, on the clock of {@link TestProcesses#now}
     */
    Deadline(String name, Duration limit, long since) {
        this.message = "%s did not end within %d s".formatted(name, limit.toSeconds());
        this.since = since;
        synchronized (this) {
            nextStep = TIMER.schedule(this::endTest, limit.toNanos(), TimeUnit.NANOSECONDS);
        }
    }

    /**
     * Cancels the steps that remain. The limited thread calls it.
     *
     * @param failure what the work threw
     * @throws TimeoutException if the limit had passed
     */
    synchronized void end(@Nullable Throwable failure) throws TimeoutException {
        ended = true;
        nextStep.cancel(false);
        if (passed) {
            boolean _ = Thread.interrupted();
            TimeoutException timeout = new TimeoutException(message + "; the stacks are above");
            timeout.initCause(failure);
            throw timeout;
        }
    }

    private synchronized void endTest() {
        if (ended) {
            return;
        }
        passed = true;
        System.err.println("TIME LIMIT: " + message);
        System.err.print(Stacks.ofThisJvm());
        TestProcesses.startedSince(0).forEach(each -> System.err.print(Stacks.of(each)));
        kill(TestProcesses.startedSince(since), this::endSharedProcesses);
    }

    private synchronized void endSharedProcesses() {
        if (!ended) {
            System.err.println(
                    "TIME LIMIT: the test still runs; killing all processes of this JVM");
            kill(TestProcesses.startedSince(0), this::halt);
        }
    }

    private void kill(List<ProcessHandle> processes, Runnable next) {
        nextStep = TIMER.schedule(next, GRACE_SECONDS, TimeUnit.SECONDS);
        thread.interrupt();
        processes.forEach(ProcessHandle::destroyForcibly);
    }

    private synchronized void halt() {
        if (!ended) {
            System.err.println(
                    "TIME LIMIT: " + message + ", and cannot be ended; halting this JVM");
            TestProcesses.startedSince(0).forEach(ProcessHandle::destroyForcibly);
            System.err.flush();
            try {
                // Surefire sends the output to Maven in the background.
                Thread.sleep(500);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
            Runtime.getRuntime().halt(EXIT_STATUS);
        }
    }
}
