package io.queztl.emulator.jvm;

import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.lang.reflect.Executable;
import org.jspecify.annotations.Nullable;

/**
 * HotSpot's compilers on demand, by the JVM's interface for its own tests: which of them compiles a
 * region is then the translator's decision, not that of counters in the method. It takes {@code
 * -XX:+WhiteBoxAPI} and a class on the boot class path (module {@code hotspot}); in a JVM without
 * them {@link #available} is false and regions are compiled as any method is.
 */
public final class HotSpot {
    /** C1 without profiling: final, unless a recompilation is requested. */
    public static final int SIMPLE = 1;

    /** C1, which counts calls and loops, so that others can follow. */
    public static final int COUNTING = 2;

    /** C1, with profiling, which C2 follows if the method is still hot. */
    public static final int PROFILING = 3;

    /** C2. */
    public static final int FULL = 4;

    private static final @Nullable MethodHandle COMPILE =
            bind(
                    "enqueueMethodForCompilation0",
                    MethodType.methodType(boolean.class, Executable.class, int.class, int.class));
    private static final @Nullable MethodHandle LEVEL =
            bind(
                    "getMethodCompilationLevel0",
                    MethodType.methodType(int.class, Executable.class, boolean.class));
    private static final @Nullable MethodHandle SET_FLAG =
            bind("setIntxVMFlag", MethodType.methodType(void.class, String.class, long.class));

    /**
     * True if generated code may use the JVM's own class for access to memory: each call of the one
     * that is open to all is three methods for C2 to inline, and it does not inline without limit.
     * Such code accesses arrays by their offsets.
     */
    public static final boolean INTERNALS = ArrayLayout.LONG_BASE != 0 && export();

    /** True if the JVM verifies classes, which then need stack maps. */
    public static final boolean VERIFIES = verifies();

    private HotSpot() {}

    private static boolean verifies() {
        MethodHandle h =
                bind("getBooleanVMFlag", MethodType.methodType(Boolean.class, String.class));
        try {
            return h == null || (Boolean) h.invokeExact("BytecodeVerificationRemote");
        } catch (Throwable e) {
            return true;
        }
    }

    private static boolean export() {
        MethodHandle h =
                bind(
                        "AddModuleExports",
                        MethodType.methodType(
                                void.class, Object.class, String.class, Object.class));
        if (h == null) {
            return false;
        }
        try {
            h.invokeExact(
                    (Object) Object.class.getModule(),
                    "jdk.internal.misc",
                    (Object) HotSpot.class.getModule());
            return true;
        } catch (Throwable e) {
            return false;
        }
    }

    /** True if the JVM was started for it. */
    public static boolean available() {
        return COMPILE != null && LEVEL != null;
    }

    private static @Nullable MethodHandle bind(String name, MethodType type) {
        try {
            Object jvm = WhiteBoxApi.open();
            return MethodHandles.publicLookup().findVirtual(jvm.getClass(), name, type).bindTo(jvm);
        } catch (ReflectiveOperationException | LinkageError e) {
            return null;
        }
    }

    /** Asks for a method's code at a level. */
    public static void compile(Executable method, int level) {
        try {
            if (COMPILE != null) {
                boolean ignored = (boolean) COMPILE.invokeExact(method, level, -1);
            }
        } catch (Throwable e) {
            throw new IllegalStateException("HotSpot's compiler", e);
        }
    }

    /**
     * Has nothing compiled above a level from now on. The JVM looks at this switch whenever it
     * decides on a method.
     */
    public static void limit(int level) {
        set("TieredStopAtLevel", level);
    }

    /**
     * Undoes the launcher's generous inlining, which only regions need, and saves a third of C2's
     * time.
     */
    public static void inlineLess() {
        set("MaxInlineSize", 35);
        set("FreqInlineSize", 100);
        set("InlineSmallCode", 1000);
        // C1 would otherwise call the accessors of RawMemory that take two longs.
        set("C1InlineStackLimit", 10);
    }

    /**
     * Keeps a method in {@link #COUNTING} code eight times as long as usual. That saves a quarter
     * of the compilers' time in a short job, and costs its vCPUs 2 to 3 %.
     */
    public static void optimizeLater() {
        set("Tier2InvokeNotifyFreqLog", 14);
        set("Tier2BackedgeNotifyFreqLog", 18);
        set("Tier3DelayOn", 0);
    }

    /** Undoes {@link #optimizeLater}. */
    public static void optimizeAsUsual() {
        set("Tier2InvokeNotifyFreqLog", 11);
        set("Tier2BackedgeNotifyFreqLog", 14);
        set("Tier3DelayOn", 5);
    }

    /**
     * Has C2 take a method after an eighth of the usual calls, or again as usual. A warm-up is
     * shorter than the jobs that it stands for.
     */
    public static void optimizeSooner(boolean sooner) {
        int shift = sooner ? 3 : 0;
        set("Tier3InvokeNotifyFreqLog", 10 - shift);
        set("Tier4InvocationThreshold", 5000 >> shift);
        set("Tier4MinInvocationThreshold", 600 >> shift);
        set("Tier4CompileThreshold", 15_000 >> shift);
    }

    private static void set(String flag, long value) {
        try {
            if (SET_FLAG != null) {
                SET_FLAG.invokeExact(flag, value);
            }
        } catch (Throwable e) {
            throw new IllegalStateException("HotSpot's compiler", e);
        }
    }

    /** The level that a method is compiled at, or 0. */
    public static int level(Executable method) {
        try {
            return LEVEL == null ? 0 : (int) LEVEL.invokeExact(method, false);
        } catch (Throwable e) {
            throw new IllegalStateException("HotSpot's compiler", e);
        }
    }
}
