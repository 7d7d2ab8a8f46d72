package io.queztl.guests.stock;

import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** What apt's messages mean for somebody who has not called apt. */
final class AptTrouble {
    private static final Pattern MESSAGE = Pattern.compile("(?m)^(?:E|W|Err): ?(.*)$");
    private static final Pattern FULL =
            Pattern.compile("No space left on device|enough free space|Disk quota exceeded");
    private static final Pattern UNREACHABLE =
            Pattern.compile(
                    "Could not resolve '?([^' ]+?)'?(?: |$)|Temporary failure resolving '([^']+)'"
                            + "|Something wicked happened resolving '([^':]+)"
                            + "|Could not connect to ([^ ,]+)|Unable to connect to ([^ ,]+)"
                            + "|Cannot initiate the connection to ([^ ]+)");
    private static final Pattern PROXY = Pattern.compile("\\b407 |Proxy Authentication|HTTP proxy");

    private AptTrouble() {}

    /**
     * The cause that helps most.
     *
     * @param output what apt printed, in English
     * @param folder where apt writes
     * @param without what to say of an output without a message
     */
    static AptException of(String output, Path folder, AptException without) {
        List<String> messages = MESSAGE.matcher(output).results().map(m -> m.group(1)).toList();
        if (FULL.matcher(output).find()) {
            return full(folder);
        }
        for (String message : messages) {
            Matcher m = UNREACHABLE.matcher(message);
            if (m.find()) {
                String host = "";
                for (int i = 1; i <= m.groupCount(); i++) {
                    host = m.group(i) == null ? host : m.group(i);
                }
                return new AptException(
                        host.replaceFirst(":$", "") + " cannot be reached",
                        "check the network and apt's proxy");
            }
        }
        for (String message : messages) {
            if (PROXY.matcher(message).find()) {
                return new AptException(
                        "apt's proxy refuses (" + message.strip() + ")",
                        "check Acquire::http::Proxy in /etc/apt and http_proxy");
            }
        }
        String first = first(output);
        return first.isEmpty()
                ? without
                : new AptException("apt says: " + first, "see whether 'apt-get update' works");
    }

    /** What apt complains of first, errors before warnings; empty if of nothing. */
    static String first(String output) {
        for (String kind : new String[] {"E:", "W:"}) {
            for (String line : output.lines().toList()) {
                if (line.startsWith(kind)) {
                    return line.substring(kind.length()).strip();
                }
            }
        }
        return "";
    }

    /** The folder has no room. */
    static AptException full(Path folder) {
        return new AptException(
                "there is no room left in " + folder.getParent(),
                "make some, or set XDG_CACHE_HOME to a folder that has it");
    }
}
