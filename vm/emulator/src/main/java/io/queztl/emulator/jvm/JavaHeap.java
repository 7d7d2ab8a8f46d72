package io.queztl.emulator.jvm;

/** Shrinks the heap of the serial collector. */
public final class JavaHeap {
    /** The young generation's size for an idle guest; the launcher sets more for a boot. */
    private static final long YOUNG_BYTES = 2 << 20;

    /** The percentage of the old generation that may be free; the launcher sets more for a boot. */
    private static final long FREE_PERCENT = 2;

    private JavaHeap() {}

    /**
     * A full collection resizes both generations. The young one never shrinks below its initial
     * size, unless that is changed meanwhile through WhiteBox, the JVM's test interface, which the
     * launcher enables.
     */
    public static void collectAndShrink() {
        try {
            Object jvm = WhiteBoxApi.open();
            Object size = set(jvm, "SizeT", "NewSize", YOUNG_BYTES);
            Object least = set(jvm, "Uintx", "MinHeapFreeRatio", FREE_PERCENT);
            Object most = set(jvm, "Uintx", "MaxHeapFreeRatio", FREE_PERCENT);
            // The first collection makes room in the old generation. The young one can shrink only
            // if all of it moves there.
            System.gc();
            System.gc();
            set(jvm, "Uintx", "MaxHeapFreeRatio", most);
            set(jvm, "Uintx", "MinHeapFreeRatio", least);
            set(jvm, "SizeT", "NewSize", size);
        } catch (ReflectiveOperationException | LinkageError e) {
            // Another JVM, or no WhiteBox: the collection alone still helps.
            System.gc();
        }
    }

    /** Empties the young generation, and gives it pages that have never been used. */
    public static void renewYoung() {
        collectAndShrink();
        System.gc(); // It grows to its usual size again.
    }

    /** Sets a JVM option, and returns its previous value. */
    private static Object set(Object jvm, String type, String option, Object value)
            throws ReflectiveOperationException {
        Class<?> c = jvm.getClass();
        Object before = c.getMethod("get" + type + "VMFlag", String.class).invoke(jvm, option);
        c.getMethod("set" + type + "VMFlag", String.class, long.class).invoke(jvm, option, value);
        return before;
    }
}
