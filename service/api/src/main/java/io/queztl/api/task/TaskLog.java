package io.queztl.api.task;

import java.util.function.Consumer;

/** Lists the work that a daemon does without a request among its tasks. */
@FunctionalInterface
public interface TaskLog {
    /** Only does the work. */
    TaskLog NONE = (_, _, _, work) -> work.run(_ -> {});

    /** What a task does. */
    @FunctionalInterface
    interface Work {
        /**
         * Does the work, and returns a sentence about its result. It fails by an exception.
         *
         * @param progress receives steps and {@link Warnings}
         */
        String run(Consumer<String> progress) throws InterruptedException;
    }

    /**
     * Does work on this thread, and passes its exception on.
     *
     * @param kind such as {@code backup}
     * @param subject the name of what it works on
     * @param who what has ordered it, such as {@code schedule nightly}
     */
    void run(String kind, String subject, String who, Work work) throws InterruptedException;
}
