package io.queztl.base;

/** The version of Queztl, as {@code scripts/version.sh} printed it during the build. */
public final class QueztlVersion {
    /** Such as {@code 0.5.0}, or {@code 0.5.0+1a2b3c4d} for a build between releases. */
    public static final String TEXT = BuildStamp.version();

    private QueztlVersion() {}
}
