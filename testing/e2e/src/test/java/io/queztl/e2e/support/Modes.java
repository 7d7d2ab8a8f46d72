package io.queztl.e2e.support;

import io.queztl.emulator.ExecutionMode;
import java.util.stream.Stream;

/** The modes of the software CPU that suites run in. */
public final class Modes {
    private Modes() {}

    /** The mode of the system property if it names one, or else all. */
    public static Stream<ExecutionMode> wanted() {
        return System.getProperty(ExecutionMode.PROPERTY) == null
                ? Stream.of(ExecutionMode.values())
                : Stream.of(ExecutionMode.byDefault());
    }
}
