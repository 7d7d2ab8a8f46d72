package io.queztl.api.spec;

/**
 * A restart policy, as in Docker.
 *
 * @param policy when the VM is restarted
 * @param times the most restarts in a row with {@link Policy#ON_FAILURE}; 0 for no limit
 */
public record Restart(Policy policy, int times) {
    /** Never. */
    public static final Restart NO = new Restart(Policy.NO, 0);

    private static final String ON_FAILURE = "on-failure";

    /** When a VM is restarted. */
    public enum Policy {
        NO,
        /** If its status was not 0. */
        ON_FAILURE,
        /** After any end; after a stop, when the daemon starts. */
        ALWAYS,
        /** Like {@link #ALWAYS}, but never after a stop. */
        UNLESS_STOPPED
    }

    /** Checks the number. */
    public Restart {
        if (times < 0 || times > 0 && policy != Policy.ON_FAILURE) {
            throw new IllegalArgumentException(
                    "only 'on-failure' takes a number of retries, which is 0 or more");
        }
    }

    /**
     * Parses {@code no}, {@code on-failure[:TIMES]}, {@code always} or {@code unless-stopped}.
     *
     * @throws IllegalArgumentException if it is anything else; the message has no final period
     */
    public static Restart parse(String text) {
        if (text.matches(ON_FAILURE + ":[0-9]{1,9}")) {
            return new Restart(
                    Policy.ON_FAILURE, Integer.parseInt(text.substring(ON_FAILURE.length() + 1)));
        }
        return switch (text) {
            case "no", "" -> NO;
            case ON_FAILURE -> new Restart(Policy.ON_FAILURE, 0);
            case "always" -> new Restart(Policy.ALWAYS, 0);
            case "unless-stopped" -> new Restart(Policy.UNLESS_STOPPED, 0);
            default ->
                    throw new IllegalArgumentException(
                            "expected 'no', 'on-failure', 'on-failure:TIMES', 'always' or"
                                    + " 'unless-stopped', not '%s'".formatted(text));
        };
    }

    /**
     * Whether a VM that has just ended is restarted.
     *
     * @param status its exit status
     * @param stopped whether a stop was requested
     * @param failures how often in a row it has failed, this time included
     */
    public boolean applies(int status, boolean stopped, int failures) {
        if (stopped) {
            return false;
        }
        return switch (policy) {
            case NO -> false;
            case ON_FAILURE -> status != 0 && (times == 0 || failures <= times);
            case ALWAYS, UNLESS_STOPPED -> true;
        };
    }

    /** As {@link #parse} reads it. */
    @Override
    public String toString() {
        return switch (policy) {
            case NO -> "no";
            case ON_FAILURE -> times == 0 ? ON_FAILURE : ON_FAILURE + ":" + times;
            case ALWAYS -> "always";
            case UNLESS_STOPPED -> "unless-stopped";
        };
    }
}
