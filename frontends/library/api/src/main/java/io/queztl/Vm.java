package io.queztl;

import java.io.InputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

public final class Vm implements AutoCloseable {
    private Vm() {}

    public static native VmBuilder builder();

    public static native Vm restore(String snapshot);

    public static native void deleteSnapshot(String snapshot);

    public native Vm boot();

    public native Vm create();

    public native void start();

    public native void stop();

    public native void stop(Duration grace);

    public native void shutdown();

    public native void close();

    public native String name();

    public native boolean isRunning();

    public native Optional<GuestExit> exit();

    public native CompletableFuture<Vm> onExit();

    public native Health health();

    public native int port(int guestPort);

    public native ExecResult exec(String... command);

    public native ExecResult execWithInput(String input, String... command);

    public native void copyIn(Path from, String to);

    public native void copyOut(String from, Path to);

    public native String output();

    public native InputStream console();

    public native void type(String text);

    public native void pause();

    public native byte[] screenshot();

    public native void resume();

    public native void resize(int cpus, MiB memory);

    public native void limit(String limits);

    public native void rename(String name);

    public native void restartPolicy(RestartPolicy policy);

    public native void connect(String network);

    public native void connect(Network network);

    public native void disconnect(String network);

    public native Optional<String> node();

    public native Migration.Result migrate(Migration how);

    public native void checkMigration(Migration how);

    public native void cancelMigration();

    public native void snapshot(String snapshot);

    public native Vm fork();

    public static native Vm fromDescription(String json);

    public native String description();

    public native void addDisk(Disk disk);

    public native void removeDisk(String disk);

    public native void addVolume(Path folder, String path);

    public native void addVolume(String volume, String path);

    public native void removeVolume(String path);

    public native void addInterface(String network);

    public native void addInterface(Tap tap);

    public native void removeInterface(String name);

    public native void publish(int hostPort, int guestPort);

    public native void unpublish(int guestPort);
}
