package io.queztl.emulator.jvm;

/** Where the JVM stores the elements of arrays. */
public final class ArrayLayout {
    /**
     * Offset of the first element of an array of longs from the object, in bytes; zero if {@code
     * sun.misc.Unsafe} no longer reports it.
     */
    public static final int LONG_BASE = longBase();

    private ArrayLayout() {}

    private static int longBase() {
        try {
            Class<?> unsafe = Class.forName("sun.misc.Unsafe");
            return (int) unsafe.getField("ARRAY_LONG_BASE_OFFSET").getLong(null);
        } catch (ReflectiveOperationException e) {
            return 0;
        }
    }
}
