package io.queztl.linux;

import java.nio.channels.ClosedByInterruptException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The log of this process ({@code docs/use/observability.md}). Any thread may write.
 *
 * <p>Queztl's entry points set a destination, and never load {@code java.util.logging}, which is
 * slow to start. {@link System#getLogger} receives the entries if there is no destination, as in
 * the JVM of a library's user, or if the user has configured {@code java.util.logging}.
 */
public final class Log {
    private static final boolean USER_CONFIGURED =
            System.getProperty("java.util.logging.config.file") != null
                    || System.getProperty("java.util.logging.config.class") != null;

    /** Set while a thread writes an entry, so that a failure to write it is not logged in turn. */
    private static final ThreadLocal<Boolean> WRITING = new ThreadLocal<>();

    private static volatile @Nullable Consumer<LogEntry> destination;
    private static volatile @Nullable Consumer<String> events;
    private static volatile boolean debug;

    private Log() {}

    /** A VM, whose events include the warnings about it. */
    public interface Subject {
        /** Its id. */
        String id();

        /** Its name. */
        String title();

        /** Adds a warning to its events. */
        void recordWarning(String message);
    }

    /** Created by the first warning. */
    private static final class Limits {
        static final LogLimit WARNINGS = new LogLimit(10, 300, 60);
        static final LogLimit ERRORS = new LogLimit(100, 1, 0);
    }

    /** Sets where this process's entries go; null for {@link System#getLogger}. */
    public static void writeTo(@Nullable Consumer<LogEntry> entries) {
        destination = entries;
    }

    /** Sets the events that receive the warnings and errors without a subject; null for none. */
    public static void recordIn(@Nullable Consumer<String> warnings) {
        events = warnings;
    }

    /** Turns debug lines on or off, for this process and for those that it starts from now on. */
    public static void setDebug(boolean on) {
        debug = on;
    }

    /** Whether debug lines are on. */
    public static boolean isDebug() {
        return debug;
    }

    /**
     * Logs a failure that is routine, or that is reported in another way.
     *
     * @param what has ended or failed, such as {@code "a control connection"}
     */
    public static void debug(Class<?> where, String what, Throwable why) {
        debugf(where, "%s: %s", what, why);
    }

    /** Logs a step for developers. The message is formatted only if it is written. */
    public static void debugf(Class<?> where, String format, @Nullable Object... values) {
        if (debug || USER_CONFIGURED || destination == null) {
            write(LogEntry.Level.DEBUG, where.getName(), null, format.formatted(values), null);
        }
    }

    /** Logs a change in the state of a background process. */
    public static void info(Class<?> where, String message) {
        write(LogEntry.Level.INFO, where.getName(), null, message, null);
    }

    /**
     * Logs a failure that Queztl continues after.
     *
     * @param what a clause, such as {@code "cannot write the lease"}
     * @param consequence a clause with what follows from it, and what to do
     */
    public static void warn(Class<?> where, String what, Throwable why, String consequence) {
        warn(where, null, what, why, consequence);
    }

    /** Like {@link #warn(Class, String, Throwable, String)}; {@code what} names the VM. */
    public static void warn(
            Class<?> where, @Nullable Subject vm, String what, Throwable why, String consequence) {
        if (why instanceof InterruptedException || why instanceof ClosedByInterruptException) {
            debug(where, what, why); // the work was cancelled
        } else {
            warn(where, vm, "%s: %s; %s.".formatted(what, Reasons.withFile(why), consequence));
        }
    }

    /** Logs a warning. In a runner, it is about that runner's VM. */
    public static void warn(Class<?> where, String message) {
        warn(where, null, message);
    }

    /** Logs a warning about a VM, which the message names. */
    public static void warn(Class<?> where, @Nullable Subject vm, String message) {
        write(LogEntry.Level.WARNING, where.getName(), vm, message, null);
    }

    /** Adds a warning to the events only, because the caller has printed it. */
    public static void recordPrinted(String message) {
        if (events instanceof Consumer<String> journal
                && Limits.WARNINGS.admit(callers(), message, System.nanoTime())
                        instanceof String admitted) {
            journal.accept(LogEntry.oneLine(admitted));
        }
    }

    /**
     * Logs a failed request, or a bug in Queztl.
     *
     * @param bug the exception, if its stack trace is of use
     */
    public static void error(Class<?> where, String message, @Nullable Throwable bug) {
        write(LogEntry.Level.ERROR, where.getName(), null, message, bug);
    }

    private static void write(
            LogEntry.Level level,
            String source,
            @Nullable Subject vm,
            String message,
            @Nullable Throwable bug) {
        if (WRITING.get() != null) {
            return;
        }
        WRITING.set(true);
        try {
            String admitted = admit(level, callers(level) + (vm == null ? "" : vm.id()), message);
            if (admitted != null) {
                publish(LogEntry.of(level, source, vm, admitted, bug), bug);
            }
        } finally {
            WRITING.remove();
        }
    }

    /**
     * Writes a record of {@code java.util.logging} to the destination, unless it is an entry that
     * the destination has just received.
     */
    public static void relay(
            LogEntry.Level level, String logger, String text, @Nullable Throwable e) {
        boolean written = WRITING.get() != null && (debug || level != LogEntry.Level.DEBUG);
        if (!written
                && destination instanceof Consumer<LogEntry> entries
                && admit(level, logger, text) instanceof String admitted) {
            entries.accept(LogEntry.of(level, logger, null, admitted, e));
        }
    }

    private static @Nullable String admit(LogEntry.Level level, String origin, String message) {
        return switch (level) {
            case DEBUG, INFO -> message;
            case WARNING -> Limits.WARNINGS.admit(origin, message, System.nanoTime());
            case ERROR -> Limits.ERRORS.admit(origin, message, System.nanoTime());
        };
    }

    private static String callers(LogEntry.Level level) {
        return level.isProblem() ? callers() : "";
    }

    /** Identifies the place of a warning, also through a few methods that only pass it on. */
    private static String callers() {
        return StackWalker.getInstance()
                .walk(frames ->
                        frames.filter(each -> !each.getClassName().equals(Log.class.getName()))
                                .limit(3)
                                .toList()
                                .toString());
    }

    private static void publish(LogEntry entry, @Nullable Throwable bug) {
        Consumer<LogEntry> entries = destination;
        if (entries != null && (debug || entry.level() != LogEntry.Level.DEBUG)) {
            entries.accept(entry);
        }
        if (entries == null || USER_CONFIGURED) {
            System.getLogger(entry.source())
                    .log(System.Logger.Level.valueOf(entry.level().name()), entry.message(), bug);
        }
        if (entry.vm() instanceof Subject vm) {
            vm.recordWarning(entry.message());
        } else if (entry.level().isProblem() && events instanceof Consumer<String> journal) {
            journal.accept(entry.message());
        }
    }
}
