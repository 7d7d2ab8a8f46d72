package io.queztl.api.appliance;

import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The versions by which appliances order their systems; see docs/formats/appliance.md. */
public final class SystemVersion {
    private static final Pattern DERIVED =
            Pattern.compile("1(\\d{3})(\\d{3})(\\d{3})\\.(\\d{8}\\.\\d{6})");

    private SystemVersion() {}

    /**
     * Returns a system's name for users, such as {@code 0.5.0-20270131.120000}. A version that was
     * not derived from Queztl's is its own name.
     *
     * @param queztl the version of its Queztl, if known; only that has the commit
     */
    public static String name(String version, @Nullable String queztl) {
        Matcher parts = DERIVED.matcher(version);
        if (!parts.matches()) {
            return version;
        }
        String release =
                "%s.%s.%s"
                        .formatted(
                                Integer.valueOf(parts.group(1)),
                                Integer.valueOf(parts.group(2)),
                                Integer.valueOf(parts.group(3)));
        return (queztl == null ? release : queztl) + "-" + parts.group(4);
    }
}
