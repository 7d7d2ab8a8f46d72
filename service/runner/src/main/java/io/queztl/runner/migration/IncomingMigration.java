package io.queztl.runner.migration;

import io.queztl.api.migration.ReceiveRequest;
import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.process.Failpoints;
import io.queztl.linux.DescriptorSocket;
import io.queztl.linux.Log;
import io.queztl.machine.compute.ComputeService;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.anchor.NetworkReceiver;
import io.queztl.runner.control.ControlSocket;
import io.queztl.runner.cpu.AcceleratorPolicy;
import io.queztl.runner.gpu.GpuMigration;
import io.queztl.runner.journal.DiskJournal;
import io.queztl.runner.start.BuiltVm;
import io.queztl.runner.start.StartContext;
import io.queztl.runner.start.VmSource;
import io.queztl.store.vm.CappedLog;
import io.queztl.store.vm.MigrationFiles;
import io.queztl.store.vm.OutputLog;
import io.queztl.store.vm.VmLock;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.migration.ExtensionOutput;
import io.queztl.vmm.migration.ExtensionPhase;
import io.queztl.vmm.migration.HandOver;
import io.queztl.vmm.migration.MigrationConnection;
import io.queztl.vmm.migration.MigrationOffer;
import io.queztl.vmm.migration.MigrationReceiver;
import io.queztl.vmm.migration.TargetExtension;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One migration at its target. The runner's main thread calls {@link #accept}, {@link #open},
 * {@link #run} and {@link #record} in this order. Until the guest runs, nothing that other
 * processes see has changed but the content of an arriving folder.
 */
public final class IncomingMigration implements VmSource, AutoCloseable {
    /** A target whose source does not connect ends by itself. */
    private static final Duration CONNECT_TIMEOUT = Duration.ofMinutes(5);

    /** Twice the largest VM description. */
    private static final int MAX_SETUP_BYTES = 32 << 20;

    private static final int STDOUT = 1;
    private static final int STDERR = 2;

    private final Home home;
    private final VmLock lock;
    private final ReceiveRequest request;
    private final Consumer<Path> onLog;
    private final MigrationFiles files;
    private final MigrationSockets.Listener listener;
    private final ByteArrayOutputStream setupBytes = new ByteArrayOutputStream();
    private final CompletableFuture<Void> arrived = new CompletableFuture<>();

    private @Nullable MigrationReceiver receiver;
    private @Nullable RunSetup setup;
    private long setupNanos;
    private AcceleratorPolicy.History history = AcceleratorPolicy.History.NONE;
    private @Nullable TargetDisks disks;
    private @Nullable ControlSocket socket;
    private @Nullable GuestAgent agent;
    private boolean claimed;
    private boolean continuesJournal;

    /**
     * Starts to listen for the source.
     *
     * @param lock from {@link VmLock#incoming}
     * @throws CommandException if the migration has been settled, or no port is available
     */
    public IncomingMigration(Home home, VmLock lock, ReceiveRequest request, Consumer<Path> onLog) {
        this.home = home;
        this.lock = lock;
        this.request = request;
        this.onLog = onLog;
        files = MigrationFiles.of(lock.vm());
        if (files.isDecided(request.migration())) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "the migration of VM '%s' has been aborted.".formatted(lock.vm().title()));
        }
        listener = new MigrationSockets.Listener(request.ticket(), request.listen());
    }

    /** Loads and compiles the code of the connection. */
    public static void warmUp() {
        MigrationSockets.warmUp();
    }

    /** The names of the volumes that it fills. */
    public List<String> copiedVolumes() {
        return request.copiedVolumes();
    }

    /** The port that it listens on. */
    public int port() {
        return listener.port();
    }

    /** What the source has sent about its run. */
    public RunSetup setup() {
        return Objects.requireNonNull(setup);
    }

    /** How long the run has lasted, on all hosts. */
    public Duration uptime() {
        return Duration.ofMillis(setup().uptimeMillis()).plusNanos(System.nanoTime() - setupNanos);
    }

    /** Completes when the migration is recorded, and the guest has all its memory. */
    public Future<Void> arrived() {
        return arrived;
    }

    /** Waits for the source, creates the disks, and returns the machine to build. */
    public VmSpec accept() throws IOException, InterruptedException {
        MigrationOffer offer;
        try (listener) {
            Failpoints.reach(home, "target-listening");
            MigrationReceiver accepted =
                    new MigrationReceiver(await(MigrationSockets.Role.STREAM))
                            .extension(new RunReceiver())
                            .onStep(step -> Failpoints.reach(home, step.label()));
            receiver = accepted;
            if (!request.sameNode()) {
                accepted.extension(new RunFiles.Receiver(lock.vm()));
            }
            if (!request.copiedVolumes().isEmpty()) {
                accepted.extension(new VolumeCopy.Receiver(home, request.copiedVolumes()));
            }
            offer = accepted.accept();
            continuesJournal = offer.extensions().contains(JournalHandOver.NAME);
            if (offer.postCopy()) {
                accepted.postCopy(await(MigrationSockets.Role.PAGES));
            }
        }
        RunSetup sent = RunSetup.decode(setupBytes.toByteArray());
        setup = sent;
        setupNanos = System.nanoTime();
        if (!sent.name().equals(lock.vm().title())) {
            throw new IOException("it was renamed meanwhile; try again");
        }
        if (sent.output() && !request.sameNode()) {
            Files.write(OutputLog.file(lock.vm()), new byte[0]);
        }
        VmSpec spec =
                TargetSpec.mapped(
                        VmSpecJson.read(sent.spec(), "the source's machine", home), this::map);
        AcceleratorChoice accelerator = sent.accelerator();
        history = TargetAccelerator.history(accelerator, offer.cpu(), offer.postCopy());
        disks = new TargetDisks(home, lock.vm().folder(), this::map);
        return disks.create(
                accelerator == spec.accelerator() ? spec : spec.restoredUnder(accelerator),
                sent.disks(),
                offer.disks());
    }

    /** Within one node, this process's lock would make a VM that has ended look running. */
    private MigrationConnection await(MigrationSockets.Role role)
            throws IOException, InterruptedException {
        return listener.await(
                role, CONNECT_TIMEOUT, () -> !request.sameNode() || files.hasSource());
    }

    /** Returns what decides the guest's accelerator, beside its spec. */
    public AcceleratorPolicy.History history() {
        return history;
    }

    /** Returns the target's path for one of the source. */
    private Path map(Path path) {
        String mapped = request.paths().get(path.toString());
        if (mapped != null) {
            return Path.of(mapped);
        }
        Path folder = Path.of(setup().folder());
        return path.startsWith(folder) ? lock.vm().folder().resolve(folder.relativize(path)) : path;
    }

    @Override
    public BuiltVm open(StartContext context) throws IOException {
        MigrationReceiver accepted = Objects.requireNonNull(receiver);
        BuiltVm built = context.factory().buildIncoming(accepted::prepare);
        PrintStream err = context.stdio().io().err();
        accepted.extension(
                new NetworkReceiver(built.vm(), line -> err.println("queztl: " + line + ".")));
        if (built.vm().gpu() instanceof ComputeService gpu) {
            accepted.extension(new GpuMigration.Receiver(gpu, home));
        }
        Objects.requireNonNull(disks).deleteTemporary();
        agent = built.agent();
        if (agent != null) {
            agent.expectMigration();
        }
        return built;
    }

    /**
     * Receives the machine, and returns when its vCPUs run.
     *
     * @param control takes the VM's name at that moment
     */
    public void run(VirtualMachine vm, ControlSocket control, DiskJournal journal)
            throws IOException {
        socket = control;
        MigrationReceiver accepted = Objects.requireNonNull(receiver);
        if (continuesJournal) {
            accepted.extension(new JournalHandOver.Receiver(journal));
        }
        accepted.run(vm, new Claim());
    }

    /**
     * Makes the VM that of this process and node. Slow, so it comes after the guest has resumed.
     */
    public void record() throws InterruptedException {
        Failpoints.reach(home, "target-running");
        try {
            files.settle(request.migration());
            Files.deleteIfExists(files.targetLog());
        } catch (IOException e) {
            // The node settles the migration, too.
            Log.warn(
                    IncomingMigration.class,
                    "cannot record the VM's arrival",
                    e,
                    "the daemon tries again; check the data folder's disk");
        }
        lock.arrived();
        CappedLog.watch(lock.vm().log());
        Thread.ofPlatform().daemon().name("queztl-migration").start(this::awaitMemory);
    }

    private void awaitMemory() {
        try (MigrationReceiver running = Objects.requireNonNull(receiver)) {
            running.awaitComplete();
        } catch (IOException e) {
            // A failed post-copy ends the machine, with the reason in its outcome.
            Log.debug(IncomingMigration.class, "the post-copy of a VM", e);
        } finally {
            arrived.complete(null);
        }
    }

    /** Sends the reason for a failure to the source, unless the guest has run here. */
    public void refuse(String message) {
        if (receiver != null && !claimed) {
            receiver.refuse(message.replaceFirst("[.]$", ""));
        }
    }

    @Override
    public void close() throws IOException {
        listener.close();
        if (claimed) {
            return;
        }
        if (disks != null) {
            disks.deleteAll();
        }
        if (receiver != null) {
            receiver.close();
        }
    }

    /** The verdict that the guest runs here. */
    private final class Claim implements HandOver {
        @Override
        public void commit() throws IOException {
            claimed = files.claim(request.migration());
            if (!claimed) {
                throw new IOException("the migration has been aborted");
            }
        }

        @Override
        public void revert() throws IOException {
            if (claimed) {
                throw new IOException("another process may have read the verdict");
            }
        }
    }

    /** The runner's part of the stream. */
    private final class RunReceiver implements TargetExtension {
        @Override
        public String name() {
            return RunSetup.EXTENSION;
        }

        @Override
        public void receive(byte[] message) throws IOException {
            if (setup != null || setupBytes.size() + message.length > MAX_SETUP_BYTES) {
                throw new IOException("the source's description of the VM is too long");
            }
            setupBytes.write(message);
        }

        @Override
        public void end(ExtensionPhase phase, ExtensionOutput reply) throws IOException {
            switch (phase) {
                case SETUP, ROUND -> requireFreeName();
                case DOWNTIME -> {}
                case GO -> {
                    takeOverLog();
                    if (agent != null) {
                        agent.resumeMigrated();
                    }
                }
            }
        }

        /** A VM of {@code --rm} may take a name that only a folder has. */
        private void requireFreeName() throws IOException {
            String name = lock.vm().title();
            if (RuntimeFolder.of(home).isInUse(name) && !request.sameNode()) {
                throw new IOException(
                        "another VM called '%s' is running there; rename one of them"
                                .formatted(name));
            }
        }

        private void takeOverLog() {
            try {
                DescriptorSocket.replace(STDERR, lock.vm().log());
                DescriptorSocket.replace(STDOUT, lock.vm().log());
                onLog.accept(lock.vm().log());
            } catch (IOException e) {
                Log.warn(
                        IncomingMigration.class,
                        "cannot open the VM's log after its migration",
                        e,
                        "'queztl logs' lacks further output; restart the VM");
            }
        }

        /** Before the source learns that the guest runs, so that the name is never unanswered. */
        @Override
        public void started() {
            Objects.requireNonNull(socket).takeOver();
        }
    }
}
