package io.queztl;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.ExecClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.process.InputSource;
import io.queztl.node.GuestFiles;
import io.queztl.node.ProgramVms;
import io.queztl.node.Vms;
import io.queztl.store.snapshot.SnapshotStore;
import io.queztl.store.vm.LogReader;
import io.queztl.vmm.config.VmException;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * A virtual machine. It runs from {@link #boot} to {@link #close}, as a process of its own that
 * ends with this one. Any thread may call; all methods throw {@link QueztlException} if the VM
 * cannot.
 */
public final class Vm implements AutoCloseable {
    private final @Nullable VmSpec spec;
    private @Nullable String name;

    Vm(VmSpec spec) {
        this.spec = spec;
    }

    private Vm(String name) {
        spec = null;
        this.name = name;
    }

    /** Describes a VM. */
    public static VmBuilder builder() {
        return new VmBuilder();
    }

    interface Work<T> {
        T run() throws IOException, InterruptedException;
    }

    /** Does something, and has what goes wrong be said in this package's words. */
    static <T> T guarded(Work<T> work) {
        try {
            return work.run();
        } catch (CommandException | VmException e) {
            throw new QueztlException(String.valueOf(e.getMessage()), e);
        } catch (IOException e) {
            throw new QueztlException("the VM does not answer: %s.".formatted(e.getMessage()), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new QueztlException("nobody waits for the VM any more.", e);
        }
    }

    /**
     * A VM that goes on from a snapshot, which stays as it is: one of {@link #snapshot} or of
     * {@code queztl snapshot}.
     */
    public static Vm restore(String snapshot) {
        return new Vm(guarded(() -> ProgramVms.restore(snapshot)));
    }

    /** Deletes a snapshot. VMs that have begun there go on. */
    public static void deleteSnapshot(String snapshot) {
        Object _ =
                guarded(() -> {
                    SnapshotStore.of(Home.current()).remove(snapshot);
                    return snapshot;
                });
    }

    /**
     * Starts it; returns when its command has started, or without one when its guest begins. {@link
     * #exec} waits until that is up.
     */
    public synchronized Vm boot() {
        VmSpec wanted = spec;
        if (name != null || wanted == null) {
            throw new IllegalStateException("it has booted already");
        }
        name = guarded(() -> ProgramVms.start(wanted));
        return this;
    }

    /** What {@code queztl ps} and other commands call it. */
    public synchronized String name() {
        String known = name;
        if (known == null) {
            throw new IllegalStateException("it has not booted yet");
        }
        return known;
    }

    private <R extends Record> R ask(Operation<R> operation) {
        return guarded(() -> {
            try (ControlClient client = Vms.of(Home.current()).connect(name())) {
                return Operations.ask(client, operation);
            }
        });
    }

    /** Runs a program in the guest, and waits for its end. */
    public ExecResult exec(String... command) {
        return execWithInput("", command);
    }

    /**
     * The same.
     *
     * @param input what the program reads
     */
    public ExecResult execWithInput(String input, String... command) {
        return guarded(() -> {
            ByteArrayOutputStream output = new ByteArrayOutputStream();
            ByteArrayOutputStream errors = new ByteArrayOutputStream();
            try (ControlClient client = Vms.of(Home.current()).connect(name())) {
                Operations.ask(client, Operation.Exec.program(List.of(command)));
                byte[] bytes = input.getBytes(StandardCharsets.UTF_8);
                int status =
                        new ExecClient(client.connection())
                                .run(
                                        InputSource.of(new ByteArrayInputStream(bytes)),
                                        output,
                                        errors);
                return new ExecResult(
                        status,
                        output.toString(StandardCharsets.UTF_8),
                        errors.toString(StandardCharsets.UTF_8));
            }
        });
    }

    private static GuestFiles files() {
        return new GuestFiles(
                new PrintStream(PrintStream.nullOutputStream(), false, StandardCharsets.UTF_8));
    }

    /** Copies a file or folder into the guest: into a folder that is there, or to a new name. */
    public void copyIn(Path from, String to) {
        Object _ =
                guarded(() -> {
                    files().upload(from, new GuestFiles.Remote(name(), to));
                    return to;
                });
    }

    /** Copies a file or folder out of the guest: into a folder that is there, or to a new name. */
    public void copyOut(String from, Path to) {
        Object _ =
                guarded(() -> {
                    files().download(new GuestFiles.Remote(name(), from), to);
                    return to;
                });
    }

    /** The port of 127.0.0.1 that leads to a published TCP port of the guest. */
    public int port(int guestPort) {
        List<String> ports = ask(new Operation.Info()).ports();
        String end = "->" + guestPort + "/tcp";
        for (String each : ports == null ? List.<String>of() : ports) {
            if (each.endsWith(end)) {
                String address = each.substring(0, each.length() - end.length());
                return Integer.parseInt(address.substring(address.lastIndexOf(':') + 1));
            }
        }
        throw new IllegalArgumentException("port " + guestPort + " is not published");
    }

    /** What the guest's command has printed so far, or its console if it has none. */
    public String output() {
        return guarded(() -> {
            try (LogReader log = LogReader.of(name(), Home.current())) {
                ByteArrayOutputStream bytes = new ByteArrayOutputStream();
                if (log != null) {
                    log.copy(bytes);
                }
                return bytes.toString(StandardCharsets.UTF_8);
            }
        });
    }

    /**
     * The same and what is still to come, up to the VM's end. Whoever reads waits for it; a
     * program's output is that of {@link #exec}.
     */
    public InputStream console() {
        return guarded(() -> {
            LogReader log = LogReader.of(name(), Home.current());
            return log == null ? InputStream.nullInputStream() : new ConsoleOutput(log);
        });
    }

    /** Types on the guest's terminal; see {@link VmBuilder#terminal}. */
    public void type(String text) {
        String bytes =
                new String(text.getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1);
        ask(new Operation.Input(bytes));
    }

    /** Stops vCPUs and the guest's time. */
    public void pause() {
        ask(new Operation.Pause());
    }

    /** Lets them go on. */
    public void resume() {
        ask(new Operation.Resume());
    }

    /** Gives the guest other CPUs and memory, up to what {@link VmBuilder#resizableTo} has said. */
    public void resize(int cpus, MiB memory) {
        ask(new Operation.Size((long) cpus, memory.count() << 20));
    }

    /** Sets limits in place of those of the same name; see {@link VmBuilder#limits}. */
    public void limit(String limits) {
        ask(new Operation.Limit(limits));
    }

    /** Brings it into a network that {@code queztl network create} has made. */
    public void connect(String network) {
        ask(new Operation.NetworkConnect(network, List.of(), null, Map.of()));
    }

    /** Takes it out of one. */
    public void disconnect(String network) {
        ask(new Operation.NetworkDisconnect(network));
    }

    /**
     * Saves memory, devices and disks while the VM runs on; {@link #restore} goes on from there.
     *
     * @param snapshot its name
     */
    public void snapshot(String snapshot) {
        Object _ =
                guarded(() -> {
                    SnapshotStore.checkName(snapshot);
                    return ask(new Operation.Snapshot(snapshot, false));
                });
    }

    /** A copy that goes on from where this one is, with an identity of its own. */
    public Vm fork() {
        return new Vm(guarded(() -> ProgramVms.fork(name())));
    }

    /** Whether it runs. */
    public synchronized boolean isRunning() {
        String known = name;
        return known != null && Vms.of(Home.current()).line(known) != null;
    }

    /** Has the guest switch itself off, and waits for that. */
    public void shutdown() {
        ask(new Operation.Shutdown());
        Object _ = onExit().join();
    }

    /** Done when the VM has ended, whyever. */
    public CompletableFuture<Vm> onExit() {
        CompletableFuture<Vm> end = new CompletableFuture<>();
        String known = name();
        Thread.ofPlatform()
                .daemon()
                .name("queztl-exit-" + known)
                .start(() -> {
                    ProgramVms.awaitEnd(known);
                    boolean unused = end.complete(this);
                });
        return end;
    }

    /** Pulls the plug, if it runs. */
    @Override
    public synchronized void close() {
        String known = name;
        if (known != null) {
            Object _ =
                    guarded(() -> {
                        ProgramVms.end(known);
                        return known;
                    });
        }
    }
}
