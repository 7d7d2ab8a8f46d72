package io.queztl.runner;

/** Reports uncaught exceptions, and exits if the process cannot continue. */
public final class CrashHandler implements Thread.UncaughtExceptionHandler {
    private static final String NO_MEMORY =
            "queztl: Java's heap is full; leave -Xmx out of JAVA_TOOL_OPTIONS and JDK_JAVA_OPTIONS, or"
                    + " run it where there is more memory.";

    /** How long the shutdown hooks may take to restore the terminal and close the disks. */
    private static final long LAST_MILLIS = 5000;

    private final Thread main = Thread.currentThread();

    private CrashHandler() {}

    /** Installs it for all threads; the main thread calls this. */
    public static void install() {
        Thread.setDefaultUncaughtExceptionHandler(new CrashHandler());
    }

    /** Without memory any thread may have died, and others would wait for it for ever. */
    @Override
    public void uncaughtException(Thread thread, Throwable e) {
        if (!(e instanceof OutOfMemoryError)) {
            System.err.println("queztl: an error in Queztl, please report it with these lines:");
            e.printStackTrace();
            if (thread.equals(main)) {
                System.exit(ExitStatus.INTERNAL);
            }
            return;
        }
        System.err.println(NO_MEMORY);
        Thread.ofPlatform().daemon().start(CrashHandler::haltSoon);
        System.exit(ExitStatus.HOST);
    }

    private static void haltSoon() {
        try {
            Thread.sleep(LAST_MILLIS);
        } catch (InterruptedException e) {
            // Halts now instead.
        }
        Runtime.getRuntime().halt(ExitStatus.HOST);
    }
}
