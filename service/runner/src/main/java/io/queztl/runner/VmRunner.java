package io.queztl.runner;

import io.queztl.api.needs.VmNeeds;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.HealthCheck;
import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.ImageReference;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.Home;
import io.queztl.base.files.MemoryPromise;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.Privileges;
import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.guests.oci.ImageStore;
import io.queztl.linux.Log;
import io.queztl.runner.boot.ImageGuest;
import io.queztl.runner.boot.RoomToGrow;
import io.queztl.runner.console.StdioMode;
import io.queztl.runner.control.ControlSocket;
import io.queztl.runner.control.DiskReports;
import io.queztl.runner.control.PortReports;
import io.queztl.runner.cpu.AcceleratorPolicy;
import io.queztl.runner.journal.DiskJournal;
import io.queztl.runner.lease.LeaseWatch;
import io.queztl.runner.migration.IncomingMigration;
import io.queztl.runner.start.BootCacheSource;
import io.queztl.runner.start.BuiltVm;
import io.queztl.runner.start.ColdBootSource;
import io.queztl.runner.start.DistroCacheSource;
import io.queztl.runner.start.EntrypointCache;
import io.queztl.runner.start.KvmTrial;
import io.queztl.runner.start.SnapshotSource;
import io.queztl.runner.start.StandbySource;
import io.queztl.runner.start.StartContext;
import io.queztl.runner.start.VmSource;
import io.queztl.store.cluster.LeaseCheck;
import io.queztl.store.cluster.LeaseFile;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.store.volume.VolumeLocks;
import io.queztl.vmm.builder.Outcome;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.util.Objects;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Runs one VM in this process, from its spec to its exit status. The VM comes from the first {@link
 * VmSource} that has it; its console is attached to the given streams, and other commands reach it
 * through its control socket.
 */
public final class VmRunner {
    private static final long REHEARSAL_POLL_NANOS = 10_000_000;

    private final Home home;
    private final VmSpec requested;
    private final HostIo streams;
    private final RunListener listener;
    private @Nullable VmLock lock;
    private @Nullable HealthCheckSpec health;
    private @Nullable BuiltVm standby;
    private @Nullable IncomingMigration incoming;
    private @Nullable MemoryPromise standbyMemory;
    private Purpose purpose = Purpose.USER;
    private @Nullable BooleanSupplier endsRehearsal;

    /** What a run is for. Only a user's VM takes a promise of memory, and drops privileges. */
    public enum Purpose {
        USER,
        /** It warms up the JVM for a later VM, without a control socket. */
        REHEARSAL,
        /**
         * It does all that a start does on the host, and then ends. No vCPU runs, and the guest
         * must be in the {@link EntrypointCache}.
         */
        DRY_RUN,
        /** It trains the AOT cache, with a control socket and all caches, in scratch folders. */
        TRAINING
    }

    /**
     * Creates a runner for a VM that is deleted when it exits.
     *
     * @param streams the streams of the guest's console or command
     */
    public VmRunner(Home home, VmSpec spec, HostIo streams, RunListener listener) {
        this.home = home;
        requested = spec;
        this.streams = streams;
        this.listener = listener;
    }

    /** Runs the persistent VM that {@code lock} holds; null for an ephemeral VM. */
    public VmRunner persistent(@Nullable VmLock lock) {
        this.lock = lock;
        return this;
    }

    /**
     * Requests a health check, which runs if the guest has an agent.
     *
     * @param requested the image supplies the values that this omits; null for no check, or for the
     *     one that a persistent VM has stored
     */
    public VmRunner healthCheck(@Nullable HealthCheckSpec requested) {
        health = requested;
        return this;
    }

    /** Uses a pool's paused VM, whose pool key must be that of the spec. */
    public VmRunner standby(BuiltVm paused, MemoryPromise memory) {
        standbyMemory = memory;
        standby = paused;
        return this;
    }

    /** Receives the VM from a migration, which has supplied the spec. */
    VmRunner incoming(IncomingMigration migration) {
        incoming = migration;
        return this;
    }

    /** Sets what the run is for; by default, a user. */
    public VmRunner purpose(Purpose newPurpose) {
        purpose = newPurpose;
        return this;
    }

    /** Runs a {@link Purpose#REHEARSAL}, whose guest is stopped once the later VM is due. */
    VmRunner rehearsal(BooleanSupplier laterVmIsDue) {
        endsRehearsal = laterVmIsDue;
        return purpose(Purpose.REHEARSAL);
    }

    private static void stopWhen(BooleanSupplier due, VirtualMachine vm) {
        while (!vm.ended()) {
            if (due.getAsBoolean()) {
                vm.stop();
            }
            LockSupport.parkNanos(REHEARSAL_POLL_NANOS);
        }
    }

    /** Starts the slow initialization that a process's first VM needs, in the background. */
    public static void prepare() {
        SoftwareAccelerator.prepare();
    }

    /**
     * Runs the VM until it exits.
     *
     * @param exitStatus reports the ending and chooses the exit status. It is called while the
     *     control socket is still open, so a client that follows the VM's output receives the
     *     report, too.
     * @return that exit status
     */
    public int run(ToIntFunction<Ending> exitStatus) throws IOException, InterruptedException {
        if (lock == null || incoming != null) {
            // One that restarts is run like a background VM, and shares its cached guest.
            int status =
                    run(requested.restarts() ? RoomToGrow.add(requested) : requested, exitStatus);
            if (!listener.isDetached()) {
                LastData.awaitInForeground(streams.err());
            }
            return status;
        }
        try {
            return run(RoomToGrow.add(SnapshotSource.specFor(lock, requested, home)), exitStatus);
        } finally {
            RestoredState.of(lock.vm().folder()).trim();
        }
    }

    private int run(VmSpec spec, ToIntFunction<Ending> exitStatus)
            throws IOException, InterruptedException {
        VmNeeds.requireRunnable(spec);
        Privileges.prepare();
        StdioMode stdio = StdioMode.of(spec, streams, listener.isDetached());
        HostIo io = stdio.io();
        StoredVm stored = lock == null ? null : lock.vm();
        LeaseCheck lease =
                stored != null && StoredDefinition.placement(stored).failsOver()
                        ? LeaseWatch.acquire(home, stored, listener::progress)
                        : null;
        boolean resumed = incoming == null && spec.guest() instanceof Guest.Saved;
        // The socket is closed after the VM: a client that waits for it finds the disks closed.
        try (VolumeLocks volumes = VolumeLocks.acquire(spec, home, resumed);
                ControlSocket socket =
                        new ControlSocket(
                                home, spec.name(), io.err(), purpose != Purpose.REHEARSAL);
                MemoryPromise memory = openPromise()) {
            memory.claim(spec.memoryBytes() / spec.members());
            DiskReports disks = new DiskReports(spec.devices(DiskConfig.class));
            AcceleratorPolicy.History history =
                    incoming == null ? AcceleratorPolicy.History.NONE : incoming.history();
            KvmTrial.Failure failure = null;
            while (true) {
                StartContext context =
                        new StartContext(
                                home, spec, history, stdio, lock, socket, this::reportSlowStep);
                try {
                    BuiltVm built = open(context);
                    if (failure != null) {
                        failure.remember(home, spec, built);
                    }
                    return run(context, built, socket, memory, volumes, lease, disks, exitStatus);
                } catch (KvmTrial.Failure e) {
                    failure = e;
                    history = e.report(io.err());
                }
            }
        }
    }

    private int run(
            StartContext context,
            BuiltVm built,
            ControlSocket socket,
            MemoryPromise memory,
            VolumeLocks volumes,
            @Nullable LeaseCheck lease,
            DiskReports disks,
            ToIntFunction<Ending> exitStatus)
            throws IOException, InterruptedException {
        VmSpec spec = context.spec();
        HostIo io = context.stdio().io();
        GuestRun guest = null;
        DiskJournal journal = new DiskJournal(built.vm());
        boolean migrated;
        int status;
        try {
            try (VirtualMachine vm = built.vm()) {
                if (lock != null && lease != null) {
                    LeaseWatch.start(lock.vm(), lease, vm, io.err());
                    if (listener.isDetached()
                            && StoredDefinition.placement(lock.vm()).isSynchronous()
                            && LeaseFile.of(home).mirrors()) {
                        journal.require(lock.vm());
                    }
                }
                vm.limit(spec.limits());
                vm.peripherals().onRefused(line -> io.err().println("queztl: " + line + "."));
                if (incoming == null) {
                    PortReports.printChosen(built.config(), vm, io.err());
                }
                if (endsRehearsal instanceof BooleanSupplier due) {
                    Thread.ofPlatform()
                            .daemon()
                            .name("queztl-rehearsal")
                            .start(() -> stopWhen(due, vm));
                }
                guest =
                        new GuestRun(
                                context, built, socket, memory, volumes, listener, incoming,
                                journal);
                disks.watch(vm.peripherals().disks(), spec.patience(), guest.keepsData(), io);
                if (purpose == Purpose.DRY_RUN) {
                    guest.stopAtOnce();
                }
                Ending ending = guest.awaitEnd(resolveHealthCheck(), purpose == Purpose.USER);
                status = exitStatus.applyAsInt(ending);
                migrated = ending.outcome() instanceof Outcome.Migrated;
                guest.finish(ending, status);
                if (AotTraining.isRecording() && purpose != Purpose.TRAINING) {
                    AotTraining.complete(context, built);
                }
            }
            if (lock != null && !migrated) {
                journal.recordEnd(lock.vm());
            }
            return status;
        } finally {
            if (guest != null) {
                guest.closed();
            }
        }
    }

    private void reportSlowStep(String line) {
        SoftwareAccelerator.expectSlowStep();
        listener.progress(line);
    }

    private MemoryPromise openPromise() {
        return standbyMemory != null
                ? standbyMemory
                : purpose == Purpose.USER ? MemoryPromise.open(home) : MemoryPromise.UNLIMITED;
    }

    /** Tries the sources, fastest first. The files that the VM booted from are deleted then. */
    private BuiltVm open(StartContext context) throws IOException, InterruptedException {
        VmSource[] sources = {
            new StandbySource(standby),
            new SnapshotSource(),
            // The image of a rehearsal is temporary.
            purpose == Purpose.REHEARSAL ? _ -> null : new EntrypointCache(),
            new DistroCacheSource(),
            new BootCacheSource(),
            new ColdBootSource()
        };
        try (context) {
            if (incoming != null) {
                return incoming.open(context);
            }
            if (purpose == Purpose.DRY_RUN) {
                return EntrypointCache.restore(context);
            }
            for (VmSource source : sources) {
                BuiltVm built = source.open(context);
                if (built != null) {
                    logStart(source, built);
                    return built;
                }
            }
        }
        throw new IllegalStateException("a cold boot always yields a VM");
    }

    private static void logStart(VmSource source, BuiltVm built) {
        Log.debugf(
                VmRunner.class,
                "the VM comes from %s; kernel: %s; accelerator: %s (%s)",
                source.getClass().getSimpleName(),
                Objects.requireNonNullElse(
                        built.config().kernel(), "in the saved state or firmware"),
                built.accelerator().name(),
                built.accelerator().reason());
    }

    /** Completes the requested health check from the image, which has been pulled by now. */
    private @Nullable HealthCheck resolveHealthCheck() {
        HealthCheckSpec options = health;
        if (options == null) {
            return lock == null ? null : lock.vm().metadata().health();
        }
        if (requested.guest() instanceof Guest.Image image) {
            ImageStore.Image stored =
                    lock == null
                            ? ImageGuest.stored(home, image)
                            : ImageStore.readMetadata(
                                    ImageReference.parse(image.image()), lock.vm().folder());
            options = options.or(stored.config().health());
        }
        HealthCheck check = options.check();
        if (lock != null && check != null) {
            lock.check(check);
        }
        return check;
    }
}
