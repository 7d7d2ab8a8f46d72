package io.queztl.runner.control;

import io.queztl.api.control.ControlServer;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.process.HostIo;
import io.queztl.store.vm.VmStore;
import org.jspecify.annotations.Nullable;

/** A VM's name, and the socket where others reach it by that. */
public final class ControlSocket implements AutoCloseable {
    private final RuntimeFolder folder;
    private final RuntimeFolder.Endpoint endpoint;

    private ControlSocket(RuntimeFolder folder, RuntimeFolder.Endpoint endpoint) {
        this.folder = folder;
        this.endpoint = endpoint;
    }

    /**
     * Takes a name.
     *
     * @param name null for any
     * @return null if the host has no place for a socket and nobody asked for a name
     * @throws CommandException if the name is taken
     */
    public static @Nullable ControlSocket reserve(@Nullable String name, HostIo io) {
        try {
            RuntimeFolder folder = RuntimeFolder.of(Home.current());
            return new ControlSocket(
                    folder, folder.listen(name, VmStore.of(Home.current())::isTaken));
        } catch (CommandException e) {
            if (name != null) {
                throw e;
            }
            io.err().println("queztl: no command will reach this VM: " + e.getMessage());
            return null;
        }
    }

    /** What the VM is called. */
    public String name() {
        return endpoint.name();
    }

    /**
     * Gives the VM another name.
     *
     * @throws CommandException if that is taken or makes no name
     */
    public void rename(String name) {
        folder.rename(endpoint, name);
    }

    /** Serves what is asked of the VM from now on. */
    public ControlServer serve(ControlServer.Handler handler) {
        return new ControlServer(folder, endpoint, handler).start();
    }

    @Override
    public void close() {
        folder.close(endpoint);
    }
}
