package io.queztl.base;

import java.lang.module.ModuleDescriptor.Version;

/** The version of Queztl, as {@code scripts/version.sh} printed it during the build. */
public final class QueztlVersion {
    /** Such as {@code 0.6.0}, or {@code 0.6.0+1a2b3c4d} for a build between releases. */
    public static final String TEXT = BuildStamp.version();

    /** The oldest release whose nodes and runners this one works with. */
    public static final String PREVIOUS = "0.5.0";

    private QueztlVersion() {}

    /** Returns whether another process's {@link #TEXT} is from before {@link #PREVIOUS}. */
    public static boolean isTooOld(String version) {
        if (version.equals(TEXT)) {
            return false; // a packager may have chosen any number
        }
        try {
            return Version.parse(version.replaceFirst("[-+].*", ""))
                            .compareTo(Version.parse(PREVIOUS))
                    < 0;
        } catch (IllegalArgumentException e) {
            return false; // every build has reported a number
        }
    }

    /** Returns the error message for a node whose version {@link #isTooOld}. */
    public static String refusal(String node, String version) {
        return "node '%1$s' runs Queztl %2$s, and this node works only with %3$s or later; upgrade '%1$s' to %3$s, and restart its daemon."
                .formatted(node, version, PREVIOUS);
    }
}
