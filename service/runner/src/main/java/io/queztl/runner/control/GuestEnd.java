package io.queztl.runner.control;

import io.queztl.api.control.ControlException;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ProcessSettings;
import io.queztl.devices.net.user.UserNetwork;
import io.queztl.devices.virtio.fs.VirtioFs;
import io.queztl.linux.Log;
import io.queztl.runner.agent.AgentSession;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.console.InitChannel;
import io.queztl.store.snapshot.CloneSpec;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.VmConfig;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Ends a guest so that it keeps what it has written. A guest's page cache is lost in a force stop,
 * unlike that of a process that is killed on the host. No method waits for the end; any thread may
 * call them.
 */
public final class GuestEnd {
    private static final int SIGKILL = 9;

    private final VirtualMachine machine;
    private final Guest guest;
    private final Supplier<VmConfig> config;
    private final InitChannel init;
    private final @Nullable GuestAgent agent;
    private final @Nullable AgentSession command;
    private volatile boolean replacesForceStop;

    /**
     * Wraps a machine that is about to start.
     *
     * @param config gives the machine's present devices
     * @param agent null if the VM has none
     * @param command the guest's command, if the agent carries its streams; otherwise null
     */
    public GuestEnd(
            VirtualMachine machine,
            Guest guest,
            Supplier<VmConfig> config,
            InitChannel init,
            @Nullable GuestAgent agent,
            @Nullable AgentSession command) {
        this.machine = machine;
        this.guest = guest;
        this.config = config;
        this.init = init;
        this.agent = agent;
        this.command = command;
    }

    private Guest origin() {
        return guest instanceof Guest.Saved saved ? saved.origin() : guest;
    }

    /** Whether the guest can write to anything that outlives the VM and its own root disk. */
    public boolean writesOutside() {
        return hasLastingDisk()
                || config.get().devices(ShareConfig.class).stream().anyMatch(ShareConfig::writable);
    }

    /** Whether the guest's memory may have writes to such a disk or folder. */
    public boolean holdsWrites() {
        return hasLastingDisk()
                || config.get().devices(ShareConfig.class).stream()
                        .anyMatch(share -> share.writable() && !isWrittenBack(share));
    }

    private boolean hasLastingDisk() {
        List<DiskConfig> disks = config.get().devices(DiskConfig.class);
        boolean ownRoot = CloneSpec.hasRootDisk(origin()) && origin().persistentDisk() == null;
        return disks.stream()
                .skip(ownRoot ? 1 : 0)
                .anyMatch(disk -> !disk.readOnly() && !disk.snapshot());
    }

    private boolean isWrittenBack(ShareConfig share) {
        return machine.devices(VirtioFs.class).stream()
                .anyMatch(device -> device.tag().equals(share.tag()) && device.isWrittenBack());
    }

    /**
     * Whether the guest has TCP connections, and its kernel would send their last data and their
     * ends after a {@link #kill}.
     */
    public boolean hasPeers() {
        return guest.commanded()
                && (init.isListening() || command != null && agent != null && agent.isReady())
                && (agent != null && agent.hasRelayed()
                        || machine.networks().interfaces().stream()
                                .anyMatch(UserNetwork::hasConnections));
    }

    /**
     * Force stops a VM whose root disk is of no further use, unless it {@link #holdsWrites} or
     * {@link #hasPeers}.
     */
    public boolean stopIfClean() throws InterruptedException {
        if (hasPeers()) {
            return false;
        }
        if (!writesOutside()) {
            machine.stop();
            return true;
        }
        // A running guest could map a file between the test and the stop.
        try (VirtualMachine.Hold _ = machine.hold()) {
            boolean clean = !holdsWrites();
            if (clean) {
                machine.stop();
            }
            return clean;
        }
    }

    /**
     * Kills the guest's programs, and has it flush its files and end.
     *
     * @param discard whether the root disk is of no further use, and so is the command's status
     * @return false if the guest cannot receive such a request
     */
    public boolean kill(boolean discard) throws InterruptedException {
        replacesForceStop = discard || !guest.commanded();
        GuestAgent ready = agent != null && agent.isReady() ? agent : null;
        if (command != null && ready != null) {
            command.signal(SIGKILL);
        } else if (init.isListening()) {
            init.stop("KILL");
        } else if (ready != null) {
            Thread.ofPlatform().daemon().name("queztl-agent").start(() -> syncAndStop(ready));
        } else if (isBooting() || !(holdsWrites() || CloneSpec.hasRootDisk(origin()))) {
            machine.stop();
        } else {
            return discard && machine.powerButton();
        }
        return true;
    }

    /** Whether Queztl's own init has yet to start any program. */
    private boolean isBooting() {
        return !init.isListening()
                && (origin() instanceof Guest.Stock
                        || origin() instanceof Guest.Image image && !image.init());
    }

    private void syncAndStop(GuestAgent ready) {
        try {
            if (ready.runScript("sync").isPresent()) {
                machine.stop();
            }
        } catch (ControlException | InterruptedException e) {
            Log.debug(GuestEnd.class, "the flush before a stop", e);
        }
    }

    /**
     * Presses the power button, and has Queztl's own init send the command its stop signal.
     *
     * @return false if the guest cannot receive either
     */
    public boolean stop() {
        if (isBooting()) {
            machine.stop();
            return true;
        }
        boolean enabled = machine.powerButton();
        init.stop(ProcessSettings.of(guest).stopSignal());
        return enabled || init.isListening();
    }

    /** Whether the guest may ignore its power button for now, and a second press does no harm. */
    public boolean needsRepeatedButton() {
        return origin() instanceof Guest.Debian || origin() instanceof Guest.Distro;
    }

    /** Whether a guest that has powered off has done so in place of a force stop. */
    public boolean replacesForceStop() {
        return replacesForceStop;
    }
}
