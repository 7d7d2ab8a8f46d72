package io.queztl.emulator;

import java.util.Arrays;
import java.util.Locale;

/** How the software CPU runs guest code. */
public enum ExecutionMode {
    /** Every instruction is interpreted. */
    INTERPRETER,

    /** 64-bit code becomes JVM bytecode before it runs for the first time. */
    TRANSLATOR,

    /** Code is interpreted until it is hot, then becomes JVM bytecode in the background. */
    MIXED,

    /**
     * 64-bit code becomes machine code of the host before it runs for the first time; interpreted
     * where the host is no x86-64 CPU with AVX, or allows no executable memory.
     */
    HOST,

    /** Hot code becomes machine code of the host; where that cannot be, as {@link #MIXED}. */
    AUTO;

    /** The system property that selects the mode when none is specified otherwise. */
    public static final String PROPERTY = "queztl.cpu.mode";

    /** The mode of {@link #PROPERTY}, or {@link #AUTO}. */
    public static ExecutionMode byDefault() {
        return named(System.getProperty(PROPERTY, "auto"));
    }

    /** True if guest code may become machine code of the host. */
    public boolean usesHostCode() {
        return this == HOST || this == AUTO;
    }

    /**
     * A mode by its name in lower case.
     *
     * @throws IllegalArgumentException if there is none
     */
    public static ExecutionMode named(String name) {
        for (ExecutionMode m : values()) {
            if (m.toString().equals(name)) {
                return m;
            }
        }
        throw new IllegalArgumentException(
                "unknown CPU mode '" + name + "': expected one of " + Arrays.toString(values()));
    }

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }
}
