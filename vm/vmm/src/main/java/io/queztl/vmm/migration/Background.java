package io.queztl.vmm.migration;

import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Runs one task at a time beside the receiver's thread, which starts and awaits them. */
final class Background {
    /** Work that may fail. */
    @FunctionalInterface
    interface Task {
        void run() throws IOException;
    }

    private final String name;
    private @Nullable CompletableFuture<@Nullable Throwable> running;

    /**
     * @param name of the threads
     */
    Background(String name) {
        this.name = name;
    }

    /** Starts a task once the previous one has succeeded. */
    void start(Task task) throws MigrationException {
        await();
        CompletableFuture<@Nullable Throwable> result = new CompletableFuture<>();
        running = result;
        Thread.ofPlatform()
                .daemon()
                .name(name)
                .start(() -> {
                    try {
                        task.run();
                        result.complete(null);
                    } catch (IOException | RuntimeException | Error e) {
                        result.complete(e);
                    }
                });
    }

    /** Waits for the task, if there is one, and throws its failure. */
    void await() throws MigrationException {
        Throwable failure = finish();
        if (failure != null) {
            throw MigrationException.of(failure);
        }
    }

    /** Waits for the task, if there is one, and returns its failure or null. */
    @Nullable Throwable finish() {
        CompletableFuture<@Nullable Throwable> result = running;
        running = null;
        return result == null ? null : result.join();
    }
}
