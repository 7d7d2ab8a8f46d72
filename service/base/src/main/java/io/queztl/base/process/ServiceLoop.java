package io.queztl.base.process;

import java.io.IOException;
import java.time.Duration;

/**
 * A background loop of a long-lived process. A step that fails is reported and tried again, so one
 * damaged file or a shortage of descriptors never ends a service for good.
 */
public final class ServiceLoop {
    private static final Duration AFTER_FAILURE = Duration.ofMillis(200);

    /** One pass of a loop. It blocks or sleeps by itself. */
    @FunctionalInterface
    public interface Step {
        /** Returns false to end the loop, for example because its socket is closed. */
        boolean run() throws IOException, InterruptedException;
    }

    private ServiceLoop() {}

    /**
     * Repeats a step in this thread, until it returns false or the thread is interrupted.
     *
     * @param what the subject of a message, such as "restarting VMs"
     * @param log receives a message for each failure, unless it repeats the previous one
     */
    public static void run(String what, NodeLog log, Step step) {
        String reported = "";
        try {
            while (!Thread.currentThread().isInterrupted()) {
                try {
                    if (!step.run()) {
                        return;
                    }
                    reported = "";
                } catch (IOException | RuntimeException | VirtualMachineError | LinkageError e) {
                    // The name of a temporary file has another number in each attempt.
                    String failure = e.toString().replaceAll("\\d{6,}", "");
                    if (!failure.equals(reported) && !Thread.currentThread().isInterrupted()) {
                        log.warn("%s failed and is tried again: %s".formatted(what, e));
                    }
                    reported = failure;
                    Thread.sleep(AFTER_FAILURE);
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Repeats a step, and reports failures to the log of this process. */
    public static void run(String what, Step step) {
        run(what, NodeLog.of(ServiceLoop.class), step);
    }
}
