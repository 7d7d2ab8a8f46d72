package io.queztl.runner.start;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.process.Progress;
import io.queztl.guests.identity.StoredIdentity;
import io.queztl.runner.console.GuestEndpoints;
import io.queztl.runner.console.StdioMode;
import io.queztl.runner.control.ControlSocket;
import io.queztl.runner.cpu.AcceleratorPolicy;
import io.queztl.runner.cpu.SelectedAccelerator;
import io.queztl.store.snapshot.SavedContainer;
import io.queztl.store.vm.VmLock;
import io.queztl.vmm.builder.MachineBuilder;
import io.queztl.vmm.config.MachineIdentity;
import io.queztl.vmm.config.VmConfig;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * What the sources of one run share: the request, and the work that an earlier source has done and
 * a later one need not repeat. Closing it deletes the files that the VM booted from.
 */
public final class StartContext implements AutoCloseable {
    /** The digits of a VM's id that other VMs can use as its host name, as in Docker. */
    private static final int SHORT_ID = 12;

    private final Home home;
    private final VmSpec spec;
    private final AcceleratorPolicy.History history;
    private final StdioMode stdio;
    private final @Nullable VmLock lock;
    private final ControlSocket socket;
    private final Consumer<String> progress;
    private @Nullable VmFactory factory;
    private @Nullable MachineIdentity identity;
    private boolean warned;

    /**
     * Creates the context of a run.
     *
     * @param history what else decides the accelerator
     * @param lock of a persistent VM, or null
     * @param socket not yet reserved
     * @param progress receives a line for each slow step
     */
    public StartContext(
            Home home,
            VmSpec spec,
            AcceleratorPolicy.History history,
            StdioMode stdio,
            @Nullable VmLock lock,
            ControlSocket socket,
            Consumer<String> progress) {
        this.home = home;
        this.spec = spec;
        this.history = history;
        this.stdio = stdio;
        this.lock = lock;
        this.socket = socket;
        this.progress = progress;
    }

    /** The folders of the node. */
    public Home home() {
        return home;
    }

    /** The requested VM. */
    public VmSpec spec() {
        return spec;
    }

    /** How the guest's streams are attached. */
    public StdioMode stdio() {
        return stdio;
    }

    /** The lock of a persistent VM; null for an ephemeral one. */
    public @Nullable VmLock lock() {
        return lock;
    }

    /** The folder of a persistent VM; null for an ephemeral one. */
    public @Nullable Path vmFolder() {
        return lock == null ? null : lock.vm().folder();
    }

    /** Whether this is the second attempt, after the guest has failed under KVM. */
    public boolean followsKvmFailure() {
        return history.cpu() == null && history.software() != null;
    }

    Consumer<String> progress() {
        return progress;
    }

    /**
     * Returns the factory for the requested VM. The first call selects the accelerator, which a
     * standby VM already has.
     */
    public VmFactory factory() {
        if (factory == null) {
            SelectedAccelerator accelerator =
                    SelectedAccelerator.of(home, spec, history, stdio.io().err(), progress);
            factory =
                    new VmFactory(home, spec, stdio, vmFolder(), progress, accelerator, networks());
            factory.identity(identity());
        }
        return factory;
    }

    /** What the guest of a persistent VM has seen of its machine at earlier boots. */
    MachineIdentity identity() {
        if (identity == null) {
            identity =
                    lock == null
                            ? transientIdentity()
                            : new StoredIdentity(home, lock.vm()).forRun(spec);
        }
        return identity;
    }

    /**
     * A new system that restarts has a UUID, like the background VMs whose cached guest it shares.
     */
    private MachineIdentity transientIdentity() {
        boolean fresh =
                spec.guest() instanceof Guest.Debian debian && debian.persist() == null
                        || spec.guest() instanceof Guest.Distro distro && distro.persist() == null;
        return fresh && spec.restarts()
                ? new MachineIdentity(UUID.randomUUID(), List.of(), Map.of())
                : MachineIdentity.NONE;
    }

    /** Connects the VM to named networks, under the host names that it has when it joins. */
    NetworkAccess networks() {
        return new NetworkAccess(
                home,
                lock == null ? null : lock.vm().id(),
                this::hostNames,
                GuestEndpoints.areSupported(spec));
    }

    /** The names by which other VMs find this one, as they would with Docker. */
    private List<String> hostNames() {
        List<String> names = new ArrayList<>();
        String name = socket.name();
        if (name != null) {
            names.add(name);
        }
        String hostName =
                switch (spec.guest()) {
                    case Guest.Image image -> image.hostName();
                    case Guest.Debian debian -> debian.firstBoot().hostName();
                    case Guest.Distro distro -> distro.cloudInit().firstBoot().hostName();
                    case Guest.Saved saved
                            when saved.origin() instanceof Guest.Image image
                                    && SavedContainer.isIn(saved.snapshot()) ->
                            image.hostName();
                    default -> null;
                };
        if (hostName != null) {
            names.add(hostName);
        }
        if (lock != null) {
            names.add(lock.vm().id().substring(0, SHORT_ID));
        }
        return names;
    }

    /**
     * Reserves the VM's name. Clients can connect from then on but get no reply until the guest
     * starts, so a source does this as late as it can.
     *
     * @throws CommandException if the name is in use
     */
    void reserveName() {
        socket.reserve();
    }

    /** Ends the progress display and prints the warning about the configuration, if any. */
    void prepared(VmConfig config) {
        Progress.end();
        if (warned) {
            return;
        }
        warned = true;
        String warning = MachineBuilder.warning(config);
        if (!warning.isEmpty()) {
            stdio.io().err().println("queztl: " + warning);
        }
    }

    @Override
    public void close() {
        if (factory != null) {
            factory.close();
        }
    }
}
