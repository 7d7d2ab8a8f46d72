package io.queztl.base;

/** Maven fills in this template. */
final class BuildStamp {
    private BuildStamp() {}

    /** A method, because javac would copy a constant into the classes that use it. */
    static String version() {
        return "${queztl.version}";
    }
}
