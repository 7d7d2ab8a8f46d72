package io.queztl;

import java.io.InputStream;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;

public final class Vm implements AutoCloseable {
    private Vm() {}

    public static native VmBuilder builder();

    public static native Vm restore(String snapshot);

    public static native void deleteSnapshot(String snapshot);

    public native Vm boot();

    public native String name();

    public native ExecResult exec(String... command);

    public native ExecResult execWithInput(String input, String... command);

    public native void copyIn(Path from, String to);

    public native void copyOut(String from, Path to);

    public native int port(int guestPort);

    public native String output();

    public native InputStream console();

    public native void type(String text);

    public native void pause();

    public native void resume();

    public native void resize(int cpus, MiB memory);

    public native void limit(String limits);

    public native void connect(String network);

    public native void disconnect(String network);

    public native void snapshot(String snapshot);

    public native Vm fork();

    public native boolean isRunning();

    public native void shutdown();

    public native CompletableFuture<Vm> onExit();

    public native void close();
}
