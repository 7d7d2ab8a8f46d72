package io.queztl.daemon;

import io.queztl.api.Node;
import io.queztl.api.request.Failures;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.base.process.ServiceLoop;
import io.queztl.store.vm.StoredVm;
import java.io.PrintStream;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.logging.ConsoleHandler;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.jspecify.annotations.Nullable;

/**
 * The daemon's log: plain messages, or one JSON object per line for log collectors. The JSON form
 * also has the events of VMs.
 */
final class ServiceLog {

    private static final int FRAMES = 20;

    /** Held here, since an unreferenced logger loses its level. */
    private static final Logger JETTY = Logger.getLogger("org.eclipse.jetty");

    private final PrintStream out;
    private final boolean json;

    /**
     * @param json write JSON instead of plain messages
     */
    ServiceLog(PrintStream out, boolean json) {
        this.out = out;
        this.json = json;
    }

    /** Redirects {@code java.util.logging} and uncaught exceptions to this log. */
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
        Thread.setDefaultUncaughtExceptionHandler((thread, e) ->
                report("uncaught exception in thread '%s'.".formatted(thread.getName()), e));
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
        write(String.join("\n", lines));
    }

    /** Logs a message about the daemon. */
    void write(String message) {
        write(null, message);
    }

    /** Logs a message about a VM, which the message itself must name. */
    void write(@Nullable StoredVm vm, String message) {
        if (!json) {
            out.println("queztl: " + message);
            return;
        }
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("time", Instant.now().toString());
        members.put("event", "message");
        if (vm != null) {
            members.put("id", vm.id());
            members.put("name", vm.title());
        }
        members.put("message", message);
        out.println(Json.write(members));
    }

    /** In JSON mode, logs the events of VMs until the thread is interrupted. */
    void follow(Node node) {
        if (!json) {
            return;
        }
        ServiceLoop.run(
                "logging the events of VMs",
                this::write,
                () -> {
                    node.watch(
                            Instant.now(),
                            event -> out.println(Json.write(RecordJson.PLAIN.write(event))),
                            () -> true);
                    return true;
                });
    }
}
