package io.queztl.base;

/**
 * Logs events that the user need not see, such as a connection closed by its peer: one line at
 * debug level ({@code FINE} in {@code java.util.logging}).
 */
public final class DebugLog {
    private DebugLog() {}

    /**
     * Logs why a connection or a session ended. The logger is created here, so that start-up does
     * not pay for it.
     *
     * @param where the calling class, which names the logger
     * @param what such as {@code "a control connection"}
     */
    public static void ended(Class<?> where, String what, Exception why) {
        System.getLogger(where.getName())
                .log(System.Logger.Level.DEBUG, "{0} has ended: {1}", what, why);
    }
}
