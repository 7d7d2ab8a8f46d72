package io.queztl.cli;

import io.queztl.base.files.Home;
import io.queztl.base.process.HostSupport;
import io.queztl.base.process.Privileges;
import io.queztl.base.process.ProcessText;
import io.queztl.runner.ExitStatus;
import io.queztl.runner.VmRunner;
import io.queztl.store.pool.Pool;
import java.util.Set;

/** The {@code queztl} command. */
public final class Main {
    private static final String NO_MEMORY =
            "queztl: Java's heap is full; leave -Xmx out of JAVA_TOOL_OPTIONS and JDK_JAVA_OPTIONS, or"
                    + " run it where there is more memory.";

    /** Commands for a VM that goes on. */
    private static final Set<String> GOING_ON = Set.of("restore", "fork");

    /** Commands that start VMs, or the daemon that does. */
    private static final Set<String> STARTING_VMS =
            Set.of("run", "start", "restart", "restore", "fork", "pool", "daemon", "docker", "web");

    /** What the terminal and the disks have to be left as they should be. */
    private static final long LAST_MILLIS = 5000;

    private Main() {}

    /** Runs one command and ends the JVM with its exit status. */
    public static void main(String[] arguments) {
        Thread command = Thread.currentThread();
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> failed(thread, e, command));
        String problem = HostSupport.problem();
        if (problem != null && startsVms(arguments)) {
            System.err.println("queztl: " + problem + ".");
            System.exit(ExitStatus.HOST);
        }
        Privileges.ofCommand();
        // Where VMs wait, this one may not have to be made.
        if (problem == null
                && arguments.length > 1
                && (arguments[0].equals("run") && !Pool.any() || GOING_ON.contains(arguments[0]))) {
            VmRunner.prepare();
        }
        System.exit(Cli.run(new Home(System.getenv()), ProcessText.arguments(arguments)));
    }

    private static boolean startsVms(String[] arguments) {
        return arguments.length > 0
                && STARTING_VMS.contains(arguments[0])
                && !(arguments.length == 2 && Set.of("-h", "--help").contains(arguments[1]));
    }

    /** A thread that has ended so would be waited for, or the one that all is about is gone. */
    private static void failed(Thread thread, Throwable e, Thread command) {
        if (!(e instanceof OutOfMemoryError)) {
            System.err.println("queztl: an error in Queztl, please report it with these lines:");
            e.printStackTrace();
            if (thread.equals(command)) {
                System.exit(ExitStatus.INTERNAL);
            }
            return;
        }
        System.err.println(NO_MEMORY);
        Thread.ofPlatform()
                .daemon()
                .start(() -> {
                    try {
                        Thread.sleep(LAST_MILLIS);
                    } catch (InterruptedException i) {
                        // As good as the end of the time.
                    }
                    Runtime.getRuntime().halt(ExitStatus.HOST);
                });
        System.exit(ExitStatus.HOST);
    }
}
