package io.queztl.runner.start;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.SharedRoot;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.devices.virtio.console.ConsolePort;
import io.queztl.guests.oci.RootDisk;
import io.queztl.linux.Log;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.boot.BootFiles;
import io.queztl.runner.boot.Preboot;
import io.queztl.runner.console.StatusPort;
import io.queztl.runner.console.StdioMode;
import io.queztl.runner.console.TrackedOutput;
import io.queztl.runner.cpu.SelectedAccelerator;
import io.queztl.runner.gpu.GpuServices;
import io.queztl.vmm.builder.MachineBuilder;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.GpuConfig;
import io.queztl.vmm.config.MachineIdentity;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Builds the machine of one spec, from boot files or from a saved state. Closing it deletes the
 * boot files, which a built machine no longer needs.
 */
public final class VmFactory implements AutoCloseable {
    private final Home home;
    private final VmSpec spec;
    private final StdioMode stdio;
    private final @Nullable Path vmFolder;
    private final Consumer<String> progress;
    private final SelectedAccelerator accelerator;
    private final NetworkAccess networks;
    private @Nullable BootFiles files;
    private @Nullable VmConfig bootConfig;
    private @Nullable BootCache bootCache;
    private boolean bootCacheKnown;
    private MachineIdentity identity = MachineIdentity.NONE;

    /**
     * @param vmFolder the folder for the VM's root disk; null if the disk is deleted with the VM
     * @param progress receives a line for each slow step
     */
    VmFactory(
            Home home,
            VmSpec spec,
            StdioMode stdio,
            @Nullable Path vmFolder,
            Consumer<String> progress,
            SelectedAccelerator accelerator,
            NetworkAccess networks) {
        this.home = home;
        this.spec = spec;
        this.stdio = stdio;
        this.vmFolder = vmFolder;
        this.progress = progress;
        this.accelerator = accelerator;
        this.networks = networks;
    }

    void identity(MachineIdentity own) {
        identity = own;
    }

    SelectedAccelerator accelerator() {
        return accelerator;
    }

    BootFiles files() {
        if (files == null) {
            files = new BootFiles(home, spec, stdio, vmFolder, progress, accelerator.accelerator());
        }
        return files;
    }

    /** Returns the configuration of a cold boot. The first call fetches and writes its files. */
    VmConfig bootConfig() throws IOException {
        if (bootConfig == null) {
            bootConfig = files().config();
        }
        return bootConfig;
    }

    /**
     * Returns the boot cache entry for this VM, or null if it must boot. The first call must come
     * before the VM's disk is created.
     */
    @Nullable BootCache bootCache() {
        if (!bootCacheKnown) {
            bootCacheKnown = true;
            // A full system that has run before boots the kernel on its own disk.
            boolean ownKernel =
                    (spec.guest() instanceof Guest.Debian || spec.guest() instanceof Guest.Distro)
                            && (vmFolder != null && RootDisk.hasDisk(vmFolder)
                                    || SharedRoot.of(spec) != null);
            // Only a bare guest is cached before it has seen the slots.
            boolean moved = !identity.slots().isEmpty() && !Preboot.isBare(spec);
            String machine = accelerator.cpuKey() + (identity.uuid() == null ? "" : ", a UUID");
            bootCache = ownKernel || moved ? null : BootCache.of(home, spec, machine);
        }
        return bootCache;
    }

    /**
     * Builds the machine.
     *
     * @param saved the state that it is to be restored to later; null for a machine that boots
     */
    BuiltVm build(VmConfig config, @Nullable SavedMachine saved) {
        return assemble(config, builder -> saved == null ? builder : builder.from(saved));
    }

    /**
     * Builds the machine of a pre-booted guest that boots.
     *
     * @param saveTo where the guest is to be cached; null for nowhere
     */
    BuiltVm boot(VmConfig config, @Nullable BootCache saveTo) {
        BootCache cache = saveTo != null && saveTo.fits(config) ? saveTo : null;
        return assemble(config, each -> cache != null && cache.isBare() ? each.bare() : each)
                .awaiting(config, new GuestHandoff(files().settings(), null, cache));
    }

    /**
     * Restores a pre-booted guest, if the boot cache has it.
     *
     * @param config with the files of a boot, whose fetching may change the cache's key
     */
    @Nullable BuiltVm restore(VmConfig config, BootCache cache) {
        SavedMachine saved = cache.fits(config) ? cache.find() : null;
        BuiltVm built = saved == null ? null : restore(config, saved, cache);
        return built == null
                ? null
                : built.awaiting(config, new GuestHandoff(files().settings(), null, null));
    }

    /**
     * Builds an empty machine for a migration to fill.
     *
     * @param prepare makes the builder that of a migration's target
     */
    public BuiltVm buildIncoming(UnaryOperator<MachineBuilder> prepare) throws IOException {
        return assemble(bootConfig(), prepare).in(BuiltVm.Phase.INCOMING, null);
    }

    private BuiltVm assemble(VmConfig config, UnaryOperator<MachineBuilder> prepare) {
        HostIo io = stdio.io();
        TrackedOutput console = new TrackedOutput(stdio.piped() ? io.err() : io.out());
        StatusPort status = new StatusPort();
        MachineBuilder builder =
                new MachineBuilder(config, accelerator.accelerator())
                        .firmwareDebug(io.err())
                        .networks(networks)
                        .slots(spec.slots())
                        .identity(identity)
                        .console(console)
                        .second(status);
        if (!config.devices(GpuConfig.class).isEmpty()) {
            builder.gpus(gpu -> GpuServices.open(gpu, home, progress));
        }
        if (spec.inspection().trace()) {
            builder.trace(io.err()::println);
        }
        VirtualMachine vm = prepare.apply(builder).build();
        ConsolePort port = vm.peripherals().agent();
        GuestAgent agent = port == null ? null : vm.part("host.agent", new GuestAgent(port));
        if (agent != null && config.nodes() > 1) {
            agent.expectRemoteDelays();
        }
        vm.part("host.status", status);
        return new BuiltVm(
                vm,
                config,
                accelerator,
                status,
                agent,
                console,
                BuiltVm.Phase.TO_START,
                null,
                null);
    }

    /**
     * Builds the machine and restores it from a cache entry.
     *
     * @param saved what {@link BootCache#find} returned
     * @return null if the entry is unusable; it is discarded then
     */
    @Nullable BuiltVm restore(VmConfig config, SavedMachine saved, BootCache cache) {
        BuiltVm built = tryRestore(config, saved, cache);
        if (built == null) {
            Log.debugf(VmFactory.class, "discarding a cached guest that is damaged or incomplete");
            cache.discard();
        }
        return built;
    }

    /** Restores and closes the guest that this run has cached, for the JVM to record the code. */
    public void rehearseRestore(VmConfig config, BootCache cache) {
        SavedMachine saved = cache.find();
        BuiltVm built = saved == null ? null : tryRestore(config, saved, cache);
        if (built != null) {
            built.vm().close();
        }
    }

    private @Nullable BuiltVm tryRestore(VmConfig config, SavedMachine saved, BootCache cache) {
        BuiltVm built = null;
        try {
            built = assemble(config, each -> (cache.isBare() ? each.bare() : each).from(saved));
            if (cache.isBare()) {
                built.status().markWaiting();
            }
            boolean complete = !spec.restarts() || built.vm().restarts();
            built.vm().restore();
            if (complete && cache.isIntact()) {
                built.vm().replaceUuid();
                return built;
            }
        } catch (VmException e) {
            Log.debug(VmFactory.class, "the restore of a cached guest", e);
        }
        if (built != null) {
            built.vm().close();
        }
        return null;
    }

    @Override
    public void close() {
        if (files != null) {
            files.close();
        }
    }
}
