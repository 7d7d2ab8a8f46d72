package io.queztl.api.spec;

/**
 * When a VM that has ended is started again by itself, as Docker has it.
 *
 * @param policy when
 * @param times how often in a row with {@link Policy#ON_FAILURE}; 0 for always
 */
public record Restart(Policy policy, int times) {
    /** Never. */
    public static final Restart NO = new Restart(Policy.NO, 0);

    private static final String ON_FAILURE = "on-failure";

    /** When a VM is started again. */
    public enum Policy {
        NO,
        /** If its status was not 0. */
        ON_FAILURE,
        /** Whatever the end was; after a stop, when the daemon starts. */
        ALWAYS,
        /** The same, but never after a stop. */
        UNLESS_STOPPED
    }

    /** Checks the number. */
    public Restart {
        if (times < 0 || times > 0 && policy != Policy.ON_FAILURE) {
            throw new IllegalArgumentException(
                    "only 'on-failure' takes a number of times, from 0 on");
        }
    }

    /**
     * Reads {@code no}, {@code on-failure[:TIMES]}, {@code always} or {@code unless-stopped}.
     *
     * @throws IllegalArgumentException if it is anything else; the message is part of a sentence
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
                            "it is 'no', 'on-failure', 'on-failure:TIMES', 'always' or"
                                    + " 'unless-stopped', not '%s'".formatted(text));
        };
    }

    /**
     * Whether a VM that has ended now is to be started again.
     *
     * @param status with which it ended
     * @param stopped somebody wanted it to end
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
