package io.queztl.base.process;

/** What is to be done if this process is ended before {@link #close}. */
public final class ShutdownHook implements AutoCloseable {
    private final Thread thread;

    private ShutdownHook(Thread thread) {
        this.thread = thread;
    }

    /** Has {@code task} run by a thread of this name when the JVM goes down. */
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
            // The JVM is on its way down, and the hook runs or has run.
        }
    }
}
