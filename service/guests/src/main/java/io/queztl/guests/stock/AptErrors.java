package io.queztl.guests.stock;

import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Translates apt's output into errors for a user who did not run apt. */
final class AptErrors {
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

    private AptErrors() {}

    /**
     * Returns the most helpful cause.
     *
     * @param output apt's output, in English
     * @param folder where apt writes
     * @param fallback returned if the output contains no message
     */
    static AptException of(String output, Path folder, AptException fallback) {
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
                        "cannot reach " + host.replaceFirst(":$", ""),
                        "check the network and apt's proxy");
            }
        }
        for (String message : messages) {
            if (PROXY.matcher(message).find()) {
                return new AptException(
                        "apt's proxy refused the request (" + message.strip() + ")",
                        "check Acquire::http::Proxy in /etc/apt and http_proxy");
            }
        }
        String first = first(output);
        return first.isEmpty()
                ? fallback
                : new AptException("apt failed: " + first, "check that 'apt-get update' works");
    }

    /** Returns apt's first error, else its first warning, else an empty string. */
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

    /** The error for a full file system. */
    static AptException full(Path folder) {
        return new AptException(
                "no space left in " + folder.getParent(),
                "free some, or set XDG_CACHE_HOME to a folder with more space");
    }
}
