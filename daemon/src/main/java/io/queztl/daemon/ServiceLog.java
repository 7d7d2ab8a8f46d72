package io.queztl.daemon;

import io.queztl.base.json.Json;
import io.queztl.base.process.ServiceLoop;
import io.queztl.docker.request.Failures;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmJournal;
import java.io.PrintStream;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.logging.ConsoleHandler;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.jspecify.annotations.Nullable;

/**
 * What the daemon says: sentences for people; or JSON objects, one a line, for what collects logs,
 * which then have what happens to VMs, too.
 */
final class ServiceLog {
    private static final int POLL_MILLIS = 200;
    private static final int FRAMES = 20;

    /** Held here, since a logger that nobody refers to loses its level. */
    private static final Logger JETTY = Logger.getLogger("org.eclipse.jetty");

    private final PrintStream out;
    private final boolean json;

    /**
     * @param json whether as JSON
     */
    ServiceLog(PrintStream out, boolean json) {
        this.out = out;
        this.json = json;
    }

    /** Writes what loggers report, and what ends a thread, to this log and in its format. */
    void captureLoggers() {
        JETTY.setLevel(Level.WARNING);
        Logger root = Logger.getLogger("");
        for (Handler each : root.getHandlers()) {
            if (each instanceof ConsoleHandler) {
                root.removeHandler(each);
            }
        }
        root.addHandler(
                new ConsoleHandler() {
                    @Override
                    public void publish(LogRecord entry) {
                        report(getFormatter().formatMessage(entry), entry.getThrown());
                    }
                });
        Thread.setDefaultUncaughtExceptionHandler(
                (thread, e) -> report("the thread '%s' has died.".formatted(thread.getName()), e));
    }

    /** Logs a message, which may quote a client, and the top of a stack trace. */
    void report(String message, @Nullable Throwable thrown) {
        List<String> lines = new ArrayList<>(List.of(message));
        if (thrown != null) {
            lines.add("    " + Failures.shortened(thrown.toString()));
            Arrays.stream(thrown.getStackTrace())
                    .limit(FRAMES)
                    .forEach(frame -> lines.add("    at " + frame));
        }
        lines.replaceAll(line -> line.replaceAll("\\p{Cc}", " "));
        say(String.join("\n", lines));
    }

    /** Says something of the daemon. */
    void say(String sentence) {
        say(null, sentence);
    }

    /** Says something of a VM, which the sentence names. */
    void say(@Nullable StoredVm vm, String sentence) {
        if (!json) {
            out.println("queztl: " + sentence);
            return;
        }
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("time", Instant.now().toString());
        members.put("event", "message");
        if (vm != null) {
            members.put("id", vm.id());
            members.put("name", vm.title());
        }
        members.put("message", sentence);
        out.println(Json.write(members));
    }

    /** Passes on what happens to VMs, if it is wanted, until the thread is interrupted. */
    void follow(VmJournal journal) {
        if (!json) {
            return;
        }
        ServiceLoop.run(
                "logging the events of VMs",
                this::say,
                () -> {
                    journal.follow(
                            Instant.now(),
                            out::println,
                            () -> {
                                TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
                                return true;
                            });
                    return true;
                });
    }
}
