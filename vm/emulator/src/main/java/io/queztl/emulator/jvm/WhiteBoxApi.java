package io.queztl.emulator.jvm;

/**
 * HotSpot's interface for its own tests. It needs {@code -XX:+WhiteBoxAPI} and a class on the boot
 * class path (module {@code hotspot}), so it is reached by reflection.
 */
final class WhiteBoxApi {
    private WhiteBoxApi() {}

    /**
     * Returns an instance of {@code jdk.test.whitebox.WhiteBox}.
     *
     * @throws ReflectiveOperationException if the boot class path lacks the class
     * @throws LinkageError if the JVM does not offer the interface
     */
    static Object open() throws ReflectiveOperationException {
        Class<?> whiteBox = Class.forName("jdk.test.whitebox.WhiteBox", true, null);
        WhiteBoxApi.class.getModule().addReads(whiteBox.getModule());
        return whiteBox.getDeclaredConstructor().newInstance();
    }
}
