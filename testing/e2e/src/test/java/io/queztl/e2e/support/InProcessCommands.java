package io.queztl.e2e.support;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.queztl.base.files.Home;
import io.queztl.cli.Cli;
import io.queztl.linux.Log;
import io.queztl.linux.LogEntry;
import io.queztl.node.DaemonClient;
import io.queztl.store.cluster.MemberFile;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterTestExecutionCallback;
import org.junit.jupiter.api.extension.BeforeTestExecutionCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Runs a command of the checkout's launcher by {@link Cli} in this JVM, if it starts no process.
 * Runners and daemons therefore always have the launcher's module path and options.
 */
final class InProcessCommands {
    /** These work on files and control sockets; on a member of a cluster they need its daemon. */
    private static final Set<String> LOCAL =
            words(
                    "ps stop exec cp logs rm rename wait update pause resume shutdown balloon"
                            + " inspect stats top snapshot volume network screenshot df prune");

    /** These start the daemon unless it is running. */
    private static final Set<String> OF_DAEMON = words("cluster group backup token audit docker");

    /** Subcommands and options that start processes, or change the state of this one. */
    private static final Set<String> NEED_PROCESS = words("demo serve --debug --remote --start");

    /** Variables that the script, the JVM or the C library reads. */
    private static final String OF_PROCESS = "LD_.*|LC_.*|LANG|TZ|CEPH_.*|.*JAVA.*|QUEZTL_DEBUG";

    private static final ScopedValue<ByteArrayOutputStream> ERRORS = ScopedValue.newInstance();

    private static volatile boolean off;

    static {
        Log.writeTo(InProcessCommands::log);
    }

    /** The extension of {@link ThroughLauncher}. */
    static final class Off implements BeforeTestExecutionCallback, AfterTestExecutionCallback {
        @Override
        public void beforeTestExecution(ExtensionContext context) {
            off = true;
        }

        @Override
        public void afterTestExecution(ExtensionContext context) {
            off = false;
        }
    }

    private InProcessCommands() {}

    /** Returns null if the command needs a process. */
    static Queztl.@Nullable Result run(OwnFolders own, String... arguments) {
        if (off
                || arguments.length == 0
                || List.of(arguments).stream().anyMatch(NEED_PROCESS::contains)
                || !(homeOf(own) instanceof Home home)
                || !startsNothing(home, arguments[0])) {
            return null;
        }
        return run(home, InputStream.nullInputStream(), arguments);
    }

    /** Runs any command; its warnings go to the result's standard error. */
    static Queztl.Result run(Home home, InputStream in, String... arguments) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        int status =
                ScopedValue.where(ERRORS, err).call(() -> Cli.run(home, in, out, err, arguments));
        return new Queztl.Result(status, out.toString(UTF_8), err.toString(UTF_8));
    }

    /** Returns null unless the launcher is the checkout's, behind nothing but {@code env}. */
    static @Nullable Home homeOf(OwnFolders own) {
        List<String> launcher = own.launcher();
        if (Launcher.INSTALLED != null
                || !launcher.getLast().equals(Queztl.LAUNCHER.script().toString())) {
            return null;
        }
        Map<String, String> environment = new HashMap<>(own.builder().environment());
        for (String word : launcher.subList(0, launcher.size() - 1)) {
            String[] parts = word.split("=", 2);
            if (parts.length == 2 && !parts[0].startsWith("-") && !parts[0].matches(OF_PROCESS)) {
                environment.put(parts[0], parts[1]);
            } else if (!word.matches("(/usr/bin/)?env")) {
                return null;
            }
        }
        return new Home(Map.copyOf(environment));
    }

    private static boolean startsNothing(Home home, String command) {
        boolean local = LOCAL.contains(command);
        boolean member = MemberFile.exists(home);
        if (local && !member) {
            return true;
        }
        boolean ofDaemon = local || OF_DAEMON.contains(command);
        return ofDaemon && new DaemonClient(home).isRunning();
    }

    private static void log(LogEntry entry) {
        if (ERRORS.isBound()) {
            ERRORS.get().writeBytes((entry.brief() + "\n").getBytes(UTF_8));
        } else {
            System.err.println(entry.timed());
        }
    }

    private static Set<String> words(String text) {
        return Set.of(text.split(" ", -1));
    }
}
