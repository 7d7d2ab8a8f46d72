package io.queztl.cli;

import io.queztl.runner.RunnerMain;

/**
 * Starts a runner from the module of {@link Main}: the JVM accepts an AOT cache only with the main
 * module that it was trained with, and a main class must be in the main module.
 */
public final class RunnerEntry {
    private RunnerEntry() {}

    /** See {@link RunnerMain}. */
    public static void main(String[] arguments) {
        RunnerMain.main(arguments);
    }
}
