package io.queztl.runner.start;

import io.queztl.api.control.ControlException;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.Backoff;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.Privileges;
import io.queztl.guests.oci.RootDisk;
import io.queztl.linux.Log;
import io.queztl.runner.agent.AgentSession;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.agent.GuestProgram;
import io.queztl.runner.console.StdioMode;
import io.queztl.runner.cpu.AcceleratorPolicy;
import io.queztl.runner.cpu.IdleMemory;
import io.queztl.runner.cpu.SelectedAccelerator;
import io.queztl.runner.cpu.TranslationCache;
import io.queztl.store.pool.PoolKey;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Brings the guest of an image to its entrypoint, where its agent waits for a command. Such a VM
 * has nothing that is specific to a run, so it can wait in a pool or in the entrypoint cache.
 */
public final class EntrypointBoot {
    private static final int POLL_MILLIS = 5;
    private static final int WARM_UP_MILLIS = 10_000;

    private final Home home;
    private final VmSpec spec;
    private final StdioMode stdio;
    private final @Nullable Path vmFolder;
    private final Consumer<String> progress;
    private final SelectedAccelerator accelerator;

    /**
     * @param spec as {@link PoolKey#vm} makes it
     * @param vmFolder the folder for the root disk; null if the disk is deleted with the VM
     */
    EntrypointBoot(
            Home home,
            VmSpec spec,
            HostIo streams,
            @Nullable Path vmFolder,
            Consumer<String> progress,
            SelectedAccelerator accelerator) {
        this.home = home;
        this.spec = spec;
        stdio = StdioMode.of(spec, streams, false);
        this.vmFolder = vmFolder;
        this.progress = progress;
        this.accelerator = accelerator;
    }

    /**
     * Boots a pool's VM and pauses it at its entrypoint.
     *
     * @param folder for its root disk
     * @param warmUps how many programs the guest starts first, so that its command starts quickly
     * @throws CommandException if the guest ends before its entrypoint
     */
    public static BuiltVm standby(Home home, VmSpec spec, HostIo streams, Path folder, int warmUps)
            throws IOException, InterruptedException {
        AcceleratorPolicy.History history = AcceleratorPolicy.History.NONE;
        while (true) {
            SelectedAccelerator accelerator =
                    SelectedAccelerator.of(home, spec, history, streams.err(), _ -> {});
            try {
                return new EntrypointBoot(home, spec, streams, folder, line -> {}, accelerator)
                        .boot(warmUps, true, () -> false);
            } catch (KvmTrial.Failure e) {
                history = e.report(streams.err());
                RootDisk.leaveUnnamed(folder);
            }
        }
    }

    /**
     * Runs the guest, from the boot cache if possible, and pauses it at its entrypoint.
     *
     * @param mounts whether it mounts its shares before that
     * @param over whether to stop the guest, which fails the boot
     */
    BuiltVm boot(int warmUps, boolean mounts, BooleanSupplier over)
            throws IOException, InterruptedException {
        try (VmFactory factory = newFactory()) {
            BootCache cache = factory.bootCache();
            VmConfig config = factory.files().configUpToEntrypoint(mounts);
            BuiltVm restored = cache == null ? null : factory.restore(config, cache);
            BuiltVm built = restored != null ? restored : factory.boot(config, cache);
            runToEntrypoint(built, warmUps, over);
            return built.in(BuiltVm.Phase.PAUSED, null);
        }
    }

    private void runToEntrypoint(BuiltVm built, int warmUps, BooleanSupplier over)
            throws InterruptedException {
        VirtualMachine vm = built.vm();
        GuestAgent agent = Objects.requireNonNull(built.agent());
        PrebootedGuest guest = Objects.requireNonNull(PrebootedGuest.of(built, spec, stdio, true));
        if (warmUps == 0) {
            // A pool's VM would hold the loaded code while it waits.
            new TranslationCache(home, accelerator).loadReadOnly();
        }
        Privileges.drop();
        vm.start();
        if (KvmTrial.applies(built, spec)) {
            try {
                KvmTrial.await(built, spec);
            } catch (KvmTrial.Failure e) {
                vm.close();
                throw e;
            }
        }
        guest.start();
        Backoff backoff = new Backoff(POLL_MILLIS);
        while (!agent.isReady()) {
            if (over.getAsBoolean()) {
                vm.stop();
            }
            if (vm.ended()) {
                KvmTrial.Failure failure = KvmTrial.failure(built);
                vm.close();
                throw failure != null
                        ? failure
                        : new CommandException(
                                ErrorCode.NO_EXIT_STATUS, "the guest ended before it was ready.");
            }
            backoff.sleep();
        }
        // They run the image's shell before the process is confined.
        if (warmUps > 0 && !Privileges.isStrict()) {
            warmUp(agent, warmUps);
            IdleMemory.release(accelerator::dropCold, vm::trim);
            warmUp(agent, 2);
        }
        vm.pause();
    }

    /**
     * Starts programs that do nothing: the first start of a program is the slowest, and it loads
     * the image's shell into memory. The error of an image without a shell is ignored.
     */
    private static void warmUp(GuestAgent agent, int times) throws InterruptedException {
        GuestProgram nothing = GuestProgram.script(":");
        OutputStream discard = OutputStream.nullOutputStream();
        for (int i = 0; i < times; i++) {
            try (AgentSession session = agent.start(nothing, discard, discard)) {
                session.await(WARM_UP_MILLIS);
            } catch (ControlException e) {
                throw new IllegalStateException(e);
            }
        }
    }

    /** Restores the guest that an earlier run has cached; null if there is no usable one. */
    @Nullable BuiltVm restore(BootCache cache) throws IOException {
        SavedMachine saved = cache.find();
        if (saved == null) {
            return null;
        }
        try (VmFactory factory = newFactory()) {
            BuiltVm built =
                    factory.restore(factory.files().configAtEntrypoint(saved), saved, cache);
            if (built != null) {
                return built;
            }
        } catch (IOException | CommandException e) {
            // Another process may have deleted the entry.
            Log.debug(EntrypointBoot.class, "the restore of a cached entrypoint", e);
        }
        if (vmFolder != null) {
            RootDisk.leaveUnnamed(vmFolder);
        }
        return null;
    }

    private VmFactory newFactory() {
        NetworkAccess networks = new NetworkAccess(home, null, List::of, false);
        return new VmFactory(home, spec, stdio, vmFolder, progress, accelerator, networks);
    }
}
