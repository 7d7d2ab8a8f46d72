package io.queztl.base.process;

/** A task that runs if the JVM exits before {@link #close} is called. */
public final class ShutdownHook implements AutoCloseable {
    private final Thread thread;

    private ShutdownHook(Thread thread) {
        this.thread = thread;
    }

    /** Registers {@code task} to run at JVM shutdown, on a thread of the given name. */
    public static ShutdownHook add(String name, Runnable task) {
        Thread thread = new Thread(task, name);
        Runtime.getRuntime().addShutdownHook(thread);
        return new ShutdownHook(thread);
    }

    @Override
    public void close() {
        try {
            Runtime.getRuntime().removeShutdownHook(thread);
        } catch (IllegalStateException e) {
            // The JVM is shutting down, and the hook is running or has run.
        }
    }
}
