package io.queztl.runner.control;

import io.queztl.api.control.ControlServer;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.linux.Log;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.io.PrintStream;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** A VM's name, and the socket of that name at which other commands reach it. */
public final class ControlSocket implements AutoCloseable {
    private final Home home;
    private final @Nullable String requestedName;
    private final PrintStream err;
    private boolean pending;
    private volatile @Nullable Bound bound;
    private @Nullable ControlServer server;

    private record Bound(RuntimeFolder folder, RuntimeFolder.Endpoint endpoint) {}

    /**
     * Creates a socket that does not exist until {@link #reserve}.
     *
     * @param name null for any free name
     * @param err receives the warning if the VM runs without a socket
     * @param enabled false for a VM that is never to have a socket
     */
    public ControlSocket(Home home, @Nullable String name, PrintStream err, boolean enabled) {
        this.home = home;
        this.err = err;
        requestedName = name;
        pending = enabled;
    }

    /**
     * Takes the name; later calls do nothing. If no name was requested and the host has no place
     * for a socket, the VM runs without one.
     *
     * @throws CommandException if the requested name is in use or cannot be listened on
     */
    public void reserve() {
        if (!pending) {
            return;
        }
        pending = false;
        try {
            RuntimeFolder folder = RuntimeFolder.of(home);
            bound = new Bound(folder, folder.listen(requestedName, VmStore.of(home)::isTaken));
        } catch (CommandException e) {
            if (requestedName != null) {
                throw e;
            }
            warnUnreachable(e);
        }
    }

    /**
     * Takes the name of a VM that has migrated into this process, from the previous process if
     * necessary. The guest is running, so a failure is only reported.
     */
    public void takeOver() {
        pending = false;
        try {
            RuntimeFolder folder = RuntimeFolder.of(home);
            bound = new Bound(folder, folder.takeOver(Objects.requireNonNull(requestedName)));
        } catch (IOException | CommandException e) {
            warnUnreachable(e);
        }
    }

    private void warnUnreachable(Exception e) {
        String message = "no command will reach this VM: " + e.getMessage();
        err.println("queztl: " + message);
        Log.recordPrinted(message);
    }

    /** The VM's name; null if it has no socket. */
    public @Nullable String name() {
        Bound now = bound;
        return now == null ? null : now.endpoint().name();
    }

    /**
     * Renames the socket.
     *
     * @throws CommandException if the name is invalid or in use
     */
    void rename(String name) {
        Bound now = Objects.requireNonNull(bound);
        now.folder().rename(now.endpoint(), name);
    }

    /** Starts to serve requests. */
    public void serve(ControlServer.Handler handler) {
        Bound now = Objects.requireNonNull(bound);
        server = new ControlServer(now.folder(), now.endpoint(), handler).start();
    }

    /** Removes the socket and leaves its connections open. Any thread may call this. */
    public void unlink() {
        Bound now = bound;
        if (now != null) {
            now.folder().close(now.endpoint());
        }
    }

    /** Removes the socket and closes its connections. */
    @Override
    public void close() {
        if (server != null) {
            server.close();
        }
        unlink();
    }
}
