package io.queztl.daemon;

import io.queztl.api.Node;
import io.queztl.api.VmEvent;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.base.process.ProcessLog;
import io.queztl.base.process.ServiceLoop;
import io.queztl.linux.Log;
import io.queztl.linux.LogEntry;
import io.queztl.node.DaemonClient;
import io.queztl.store.vm.VmStore;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.logging.ConsoleHandler;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.jspecify.annotations.Nullable;

/**
 * The daemon's log: lines with time and level, or one JSON object per line for log collectors. The
 * JSON form also has the events of VMs.
 */
final class ServiceLog {
    // Held here, since an unreferenced logger loses its level.
    private static final Logger JETTY = Logger.getLogger("org.eclipse.jetty");
    private static final Logger RATIS = Logger.getLogger("org.apache.ratis");

    private final PrintStream out;
    private final boolean json;

    /**
     * @param json write JSON instead of plain lines
     */
    ServiceLog(PrintStream out, boolean json) {
        this.out = out;
        this.json = json;
    }

    /** Makes this the log of the process, its libraries and its uncaught exceptions. */
    void install(VmStore store) {
        Path file = store.logFile(DaemonClient.LOG);
        Log.writeTo(entry -> {
            ProcessLog.rotate(file);
            write(entry);
        });
        Log.recordIn(store.journal()::noteWarning);
        // Not more with --debug: Jetty's debug lines have the headers of requests, with tokens.
        if (JETTY.getLevel() == null) {
            JETTY.setLevel(Level.WARNING);
        }
        if (RATIS.getLevel() == null && Log.isDebug()) {
            RATIS.setLevel(Level.WARNING);
        }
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
                        relay(entry, getFormatter().formatMessage(entry));
                    }
                });
        Thread.setDefaultUncaughtExceptionHandler((thread, e) ->
                Log.error(
                        ServiceLog.class,
                        "uncaught exception in thread '%s'.".formatted(thread.getName()),
                        e));
    }

    static void relay(LogRecord entry, @Nullable String message) {
        int value = entry.getLevel().intValue();
        LogEntry.Level level = LogEntry.Level.DEBUG;
        if (value >= Level.SEVERE.intValue()) {
            level = LogEntry.Level.ERROR;
        } else if (value >= Level.WARNING.intValue()) {
            level = LogEntry.Level.WARNING;
        } else if (value >= Level.INFO.intValue()) {
            level = LogEntry.Level.INFO;
        }
        Log.relay(
                level,
                String.valueOf(entry.getLoggerName()),
                String.valueOf(message),
                entry.getThrown());
    }

    void write(LogEntry entry) {
        if (!json) {
            out.println(entry.timed());
            return;
        }
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("time", entry.time().toString());
        members.put("event", "message");
        if (entry.vm() instanceof Log.Subject vm) {
            members.put("id", vm.id());
            members.put("name", vm.title());
        }
        members.put("message", String.join("\n", entry.text()));
        members.put("level", entry.level().text());
        members.put("source", entry.source());
        out.println(Json.write(members));
    }

    private void write(VmEvent event) {
        boolean warning =
                event.event().equals(VmEvent.WARNING) || event.event().equals(VmEvent.NODE_WARNING);
        Map<String, @Nullable Object> members = RecordJson.PLAIN.write(event);
        members.put("level", (warning ? LogEntry.Level.WARNING : LogEntry.Level.INFO).text());
        out.println(Json.write(members));
    }

    /** In JSON mode, logs the events of VMs until the thread is interrupted. */
    void follow(Node node) {
        if (!json) {
            return;
        }
        ServiceLoop.run(
                "logging the events of VMs",
                () -> {
                    node.watch(Instant.now(), this::write, () -> true);
                    return true;
                });
    }
}
