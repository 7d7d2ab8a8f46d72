package io.queztl.emulator.nativemode;

/** When a guest's user code runs natively. */
public enum NativeMode {
    /** Where it is predicted to be faster, and the host allows it. */
    AUTO,
    /** Wherever it can; for tests. */
    ALWAYS,
    /** As {@link #ALWAYS}, and it takes a CPU for free even on a busy host; for tests. */
    POLLED,
    /** Never. */
    OFF;

    /** The system property that selects it. */
    public static final String PROPERTY = "queztl.cpu.native";

    /**
     * Returns the value of {@link #PROPERTY}, or {@link #AUTO}.
     *
     * @throws IllegalArgumentException if the property has an unknown value
     */
    public static NativeMode byDefault() {
        String name = System.getProperty(PROPERTY, "auto");
        return switch (name) {
            case "auto" -> AUTO;
            case "always" -> ALWAYS;
            case "polled" -> POLLED;
            case "off" -> OFF;
            default ->
                    throw new IllegalArgumentException(
                            "unknown value '"
                                    + name
                                    + "' of "
                                    + PROPERTY
                                    + ": expected auto, always, polled or off");
        };
    }
}
