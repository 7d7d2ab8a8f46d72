package io.queztl.base;

/** The version of Queztl. */
public final class QueztlVersion {
    /** As {@code queztl --version} prints it. */
    public static final String TEXT = "0.1.0-SNAPSHOT";

    private QueztlVersion() {}
}
