package jdk.test.whitebox;

import java.lang.reflect.Executable;

/**
 * HotSpot's interface for its own tests, as much of it as is used. The JVM knows it by this name,
 * on the boot class path, if it runs with {@code -XX:+WhiteBoxAPI}.
 */
public final class WhiteBox {
    static {
        registerNatives();
    }

    private static native void registerNatives();

    /**
     * Has a method compiled in the background.
     *
     * @param level 1 for C1 without profiling, 4 for C2
     * @param entry bytecode index of a loop to enter at, or -1
     * @return true if it is queued
     */
    public native boolean enqueueMethodForCompilation0(Executable method, int level, int entry);

    /** The level at which a method is compiled, 0 if it is not. */
    public native int getMethodCompilationLevel0(Executable method, boolean onStackReplacement);

    /** The value of a switch of the JVM, or null if it has none of that name. */
    public native Boolean getBooleanVMFlag(String name);

    /** Sets a switch of the JVM that is a size. */
    public native void setSizeTVMFlag(String name, long value);

    /** The value of a switch of the JVM that is a size, or null if it has none of that name. */
    public native Long getSizeTVMFlag(String name);

    /** Sets a switch of the JVM that is a number. */
    public native void setIntxVMFlag(String name, long value);

    /** Sets a switch of the JVM that is a number from 0 on. */
    public native void setUintxVMFlag(String name, long value);

    /** The value of a switch of the JVM that is a number from 0 on, or null if it has none. */
    public native Long getUintxVMFlag(String name);

    /**
     * Exports a package of a named module to another module.
     *
     * @param from the module, which has it
     * @param to the module that may use it from now on
     */
    public native void AddModuleExports(Object from, String packageName, Object to);
}
