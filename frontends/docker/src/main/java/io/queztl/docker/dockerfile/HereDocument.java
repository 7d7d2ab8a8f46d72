package io.queztl.docker.dockerfile;

import java.util.regex.Pattern;

/**
 * Lines that follow {@code RUN}, {@code COPY} or {@code ADD}, up to a delimiter.
 *
 * @param marker the word that announces it, such as {@code <<-"EOF"}
 * @param name the delimiter
 * @param body the lines as written, each ending in a line feed
 */
public record HereDocument(String marker, String name, String body) {
    private static final Pattern LEADING_TABS =
            Pattern.compile("^\t+", Pattern.MULTILINE | Pattern.UNIX_LINES);

    static boolean stripsTabs(String marker) {
        return marker.contains("<<-");
    }

    static String withoutTabs(String lines) {
        return LEADING_TABS.matcher(lines).replaceAll("");
    }

    /** The body, without leading tabs if the marker has a dash. */
    public String content() {
        return stripsTabs(marker) ? withoutTabs(body) : body;
    }

    /** Whether variables are substituted in it: the delimiter is not quoted. */
    public boolean expands() {
        return marker.indexOf('"') < 0 && marker.indexOf('\'') < 0;
    }
}
