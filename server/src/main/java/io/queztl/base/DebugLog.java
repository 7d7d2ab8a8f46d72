package io.queztl.base;

/**
 * What ends without a word to the user, such as a connection whose other side has gone away: one
 * line at debug level, which {@code java.util.logging} calls {@code FINE}, for whoever wonders.
 */
public final class DebugLog {
    private DebugLog() {}

    /**
     * Says why a connection or a session has ended. The logger is made here and not before, since
     * no start should wait for it.
     *
     * @param where the class that has let it end, whose name is the logger's
     * @param what such as {@code "a control connection"}
     */
    public static void ended(Class<?> where, String what, Exception why) {
        System.getLogger(where.getName())
                .log(System.Logger.Level.DEBUG, "{0} has ended: {1}", what, why);
    }
}
