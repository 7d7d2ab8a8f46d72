package io.queztl.devices.net.user;

import java.util.List;
import java.util.regex.Pattern;

/**
 * The line of a VM's log that records a destination which {@code --allow} has refused. It is a
 * stored format: the log is all that remains of a VM that has ended.
 */
public final class BlockedAccess {
    private static final String BEFORE = "blocked the guest's access to ";
    private static final String AFTER = ", which no --allow permits";

    private BlockedAccess() {}

    static String line(String destination) {
        return BEFORE + destination + AFTER;
    }

    /** Returns the destinations in a log. */
    public static List<String> readAll(String log) {
        return Pattern.compile(Pattern.quote(BEFORE) + "([ -~]{1,300}?)" + Pattern.quote(AFTER))
                .matcher(log)
                .results()
                .map(each -> each.group(1))
                .toList();
    }
}
