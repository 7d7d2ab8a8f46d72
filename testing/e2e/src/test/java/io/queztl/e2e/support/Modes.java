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

    /** The wanted modes that hosts use by default: one with machine code, and one without. */
    public static Stream<ExecutionMode> usual() {
        return wanted().filter(Modes::isUsual);
    }

    /** The other wanted modes, in which soaks repeat the suites. */
    public static Stream<ExecutionMode> unusual() {
        return wanted().filter(mode -> !isUsual(mode));
    }

    private static boolean isUsual(ExecutionMode mode) {
        return System.getProperty(ExecutionMode.PROPERTY) != null
                || mode == ExecutionMode.AUTO
                || mode == ExecutionMode.MIXED;
    }
}
