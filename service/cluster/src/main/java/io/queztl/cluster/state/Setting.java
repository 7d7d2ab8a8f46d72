package io.queztl.cluster.state;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.images.disk.RbdName;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/** The keys of {@code queztl cluster config}. A value is checked when it is set. */
public enum Setting {
    CHECKPOINT_INTERVAL(
            "checkpoint-interval",
            "15",
            "the seconds between two disk checkpoints of an --ha VM",
            text -> number(text, 1, 86_400)),
    FAILOVER_MAX_LOSS(
            "failover-max-loss",
            Setting.UNLIMITED,
            "the most seconds of writes that a failover may lose without an order",
            Setting::secondsOrUnlimited),
    COLD_START_WAIT(
            "cold-start-wait",
            "300",
            "the seconds that --ha VMs wait for a late node after all daemons were down",
            text -> number(text, 0, 86_400)),
    STORAGE(
            "storage",
            Setting.LOCAL,
            "where new persistent VMs and disk volumes have their disks: local, or rbd:POOL",
            Setting::storage),
    CPU_OVERCOMMIT(
            "cpu-overcommit",
            Setting.UNLIMITED,
            "the most vCPUs for each CPU of a node",
            Setting::ratio),
    MEMORY_OVERCOMMIT(
            "memory-overcommit",
            Setting.UNLIMITED,
            "the most guest RAM for each byte of a node's memory",
            Setting::ratio),
    FAILOVER_RESERVE(
            "failover-reserve",
            "on",
            "keep room for the --ha VMs of any one node",
            Setting::onOrOff),
    REBALANCE("rebalance", "off", "migrate VMs from busy nodes to idle ones", Setting::onOrOff),
    REBALANCE_THRESHOLD(
            "rebalance-threshold",
            "25",
            "how far above the average, in percent, a node's load starts rebalancing",
            text -> number(text, 5, 1000)),
    REBALANCE_FLOOR(
            "rebalance-floor",
            "50",
            "the load, in percent, up to which rebalancing leaves a node alone",
            text -> number(text, 0, 10_000)),
    REBALANCE_MOVES(
            "rebalance-moves",
            "2",
            "the most migrations that rebalancing starts in a round",
            text -> number(text, 1, 100)),
    REBALANCE_INTERVAL(
            "rebalance-interval",
            "60",
            "the seconds between two rounds of rebalancing",
            text -> number(text, 1, 86_400));

    /** The value that sets no limit. */
    public static final String UNLIMITED = "unlimited";

    /** The value of {@link #STORAGE} for files on each node. */
    public static final String LOCAL = "local";

    private final String key;
    private final String defaultValue;
    private final String meaning;

    @SuppressWarnings("ImmutableEnumChecker") // a pure function
    private final UnaryOperator<String> parser;

    /**
     * @param parser returns the value to store; or throws an {@link IllegalArgumentException} whose
     *     message completes "expected ..."
     */
    Setting(String key, String defaultValue, String meaning, UnaryOperator<String> parser) {
        this.key = key;
        this.defaultValue = defaultValue;
        this.meaning = meaning;
        this.parser = parser;
    }

    /**
     * Returns the setting with a key.
     *
     * @throws CommandException if there is none
     */
    public static Setting of(String key) {
        for (Setting each : values()) {
            if (each.key.equals(key)) {
                return each;
            }
        }
        throw new CommandException(
                ErrorCode.NOT_FOUND,
                "unknown cluster setting '%s'; expected one of %s."
                        .formatted(
                                key,
                                String.join(", ", Stream.of(values()).map(Setting::key).toList())));
    }

    /** Returns the name that users type. */
    public String key() {
        return key;
    }

    /** Returns the state version that introduced it. */
    public int version() {
        return this == FAILOVER_MAX_LOSS || this == COLD_START_WAIT ? 3 : 2;
    }

    /** Returns the value that applies until one is set. */
    public String defaultValue() {
        return defaultValue;
    }

    /** Returns a short explanation for users. */
    public String meaning() {
        return meaning;
    }

    /**
     * Returns a value as it is stored.
     *
     * @throws CommandException if it is invalid
     */
    public String parse(String value) {
        try {
            return parser.apply(value);
        } catch (IllegalArgumentException e) {
            throw CommandException.usage(
                    "invalid value '%s' for '%s'; expected %s."
                            .formatted(value, key, e.getMessage()));
        }
    }

    private static String ratio(String text) {
        if (text.equals(UNLIMITED)
                || text.matches("[0-9]{1,3}(\\.[0-9]{1,2})?") && Double.parseDouble(text) >= 0.1) {
            return text;
        }
        throw new IllegalArgumentException("a ratio from 0.1 to 999, such as 1.5, or 'unlimited'");
    }

    private static String secondsOrUnlimited(String text) {
        try {
            return text.equals(UNLIMITED) ? text : number(text, 0, 31_536_000);
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(e.getMessage() + ", or 'unlimited'", e);
        }
    }

    private static String storage(String text) {
        try {
            return text.equals(LOCAL) ? text : RbdName.parsePool(text).toString();
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(
                    "'local' or rbd:POOL[/NAMESPACE][:id=USER][:conf=FILE]", e);
        }
    }

    private static String onOrOff(String text) {
        if (text.equals("on") || text.equals("off")) {
            return text;
        }
        throw new IllegalArgumentException("'on' or 'off'");
    }

    private static String number(String text, int least, int most) {
        int number = text.matches("[0-9]{1,9}") ? Integer.parseInt(text) : -1;
        if (number < least || number > most) {
            throw new IllegalArgumentException("a whole number from " + least + " to " + most);
        }
        return Integer.toString(number);
    }
}
