package io.queztl.vmm.migration;

import io.queztl.devices.virtio.fs.VirtioFs;
import io.queztl.vmm.builder.MigrationAccess;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.migration.MigrationProgress.Phase;
import io.queztl.vmm.snapshot.MachineState;
import io.queztl.vmm.snapshot.StateDelta;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** What the source sends: the offer, the rounds of pre-copy, the rest, and post-copy. */
final class SourceTransfer implements AutoCloseable {
    private static final byte[] NOTHING = {};

    private final VirtualMachine machine;
    private final MigrationAccess access;
    private final MigrationSender.Plan plan;
    private final FrameStream stream;
    private final StreamWatch watch;
    private final Replies replies;
    private final MigrationOffer offer;
    private final HandedOverFiles files;
    private final ProgressMeter meter;
    private final Convergence convergence;
    private final Throttle throttle;
    private final StateSender states;
    private final DiskSender disks;
    private @Nullable MemorySender memory;
    private @Nullable FrameStream requests;

    /** Checks that the machine can be migrated as planned; nothing is sent yet. */
    SourceTransfer(
            VirtualMachine machine,
            MigrationSender.Plan plan,
            FrameStream stream,
            StreamWatch watch,
            Replies replies)
            throws MigrationException {
        this.machine = machine;
        this.plan = plan;
        this.stream = stream;
        this.watch = watch;
        this.replies = replies;
        access = machine.migration();
        checkMachine(false);
        offer =
                new MigrationOffer(
                        access.config().cpus(),
                        access.memory().ramBytes(),
                        access.memory().rom().byteSize(),
                        CpuRequirements.of(machine),
                        DiskSender.offer(access.disks(), plan.disks()),
                        plan.pages() != null,
                        plan.sameHost(),
                        access.powerOn() != null,
                        access.partNames(),
                        plan.extensions().stream().map(SourceExtension::name).toList());
        files = new HandedOverFiles(access, offer);
        meter = new ProgressMeter(stream, watch, plan.settings().bandwidth(), plan.progress());
        convergence = new Convergence(plan.settings().downtime());
        throttle = new Throttle(machine.vcpus());
        states = new StateSender(stream, offer.parts());
        disks = new DiskSender(stream, this::pace);
    }

    /** Refuses a machine whose state the target could not continue. */
    void checkMachine(boolean paused) throws MigrationException {
        if (machine.ended()) {
            throw ended();
        }
        if (machine.debugged()) {
            throw new MigrationException("the VM is paused by GDB; continue or detach in GDB");
        }
        for (VirtioFs share : machine.devices(VirtioFs.class)) {
            if (share.migrationObstacle(paused) instanceof String obstacle) {
                throw new MigrationException(obstacle + "; close them in the guest");
            }
        }
    }

    static MigrationException ended() {
        return new MigrationException("the VM has ended at the source");
    }

    HandedOverFiles files() {
        return files;
    }

    private MemorySender memory() {
        return Objects.requireNonNull(memory);
    }

    /** Reports a step, and throws if the migration has failed or was cancelled. */
    void step(MigrationStep step) throws MigrationException {
        plan.steps().accept(step);
        watch.check();
    }

    private void pace() throws IOException {
        if (replies.complete()) {
            throw FrameType.COMPLETE.unexpected();
        }
        meter.pace((memory == null ? 0 : memory.pendingBytes()) + disks.pendingBytes());
    }

    /** Sends the offer, and returns when the target has built its machine. */
    void setUp() throws IOException, InterruptedException {
        stream.write(
                FrameType.OFFER,
                FrameStream.fields(),
                MemorySegment.ofArray(StateDelta.encode(offer, null)));
        pace();
        sendExtensions(ExtensionPhase.SETUP);
        stream.signal(FrameType.SETUP_END);
        step(MigrationStep.SOURCE_OFFERED);
        access.settleRam();
        access.warmUp();
        replies.await(FrameType.BUILT);
    }

    /** Copies while the guest runs, until the rest is small enough. */
    void preCopy() throws IOException, InterruptedException {
        memory = new MemorySender(access, stream, this::pace);
        disks.start(access.disks(), offer.disks());
        long pending = Long.MAX_VALUE;
        for (boolean first = true; ; first = false) {
            meter.beginRound(convergence.throttlePercent());
            long start = System.nanoTime();
            long bytes = first ? memory().pendingBytes() + disks.pendingBytes() : pending;
            round(first);
            long nanos = System.nanoTime() - start;
            pending = collect();
            // The second round repeats the rehearsal with warm code, and is short.
            if (convergence.converged(bytes, nanos, pending) && !first) {
                break;
            }
            throttle.set(convergence.throttlePercent());
        }
        step(MigrationStep.SOURCE_CONVERGED);
    }

    private void round(boolean first) throws IOException, InterruptedException {
        pace();
        if (first) {
            sendPowerOn();
        }
        if (meter.rounds() <= 2) {
            // Before the hot code, whose translation depends on the guest's CPUID.
            rehearse();
        }
        if (first) {
            memory().sendHotCode();
        }
        disks.send();
        if (first || !offer.postCopy()) {
            memory().send();
        }
        sendExtensions(ExtensionPhase.ROUND);
        if (first) {
            step(MigrationStep.SOURCE_PRE_COPY);
        }
        stream.signal(FrameType.ROUND_END);
        files.flush();
        replies.await(FrameType.ROUND_DONE);
    }

    /** Returns how many bytes the downtime would have to send. */
    private long collect() {
        memory().collect();
        disks.collect();
        long pending = disks.pendingBytes() + (offer.postCopy() ? 0 : memory().pendingBytes());
        for (SourceExtension extension : plan.extensions()) {
            pending += extension.pendingBytes();
        }
        return pending;
    }

    private void sendPowerOn() throws IOException {
        MigrationAccess.PowerOnState powerOn = access.powerOn();
        if (powerOn != null) {
            memory().sendPowerOn(powerOn.memory());
            states.send(powerOn.state(), FrameType.POWER_ON, NOTHING);
        }
    }

    private void rehearse() throws IOException, InterruptedException {
        MachineState state;
        try (MigrationAccess.Pause pause = access.pause()) {
            checkMachine(true);
            state = pause.state();
        }
        states.send(state, FrameType.REHEARSAL, NOTHING);
    }

    /** Pauses the guest for the downtime. */
    MigrationAccess.Pause pause() throws InterruptedException {
        meter.phase(Phase.DOWNTIME);
        MigrationConnection pages = plan.pages();
        if (pages != null) {
            serveRequests(new FrameStream(pages, "target"));
        }
        throttle.stop();
        return access.pause();
    }

    private void serveRequests(FrameStream connection) {
        requests = connection;
        MemorySender pages = memory();
        Thread.ofPlatform()
                .daemon()
                .name("queztl-migration-pages")
                .start(() -> {
                    try {
                        pages.serve(connection);
                    } catch (IOException | RuntimeException e) {
                        // The push delivers every page, only later.
                        connection.close();
                    }
                });
    }

    /** Sends all that the target needs to be ready. */
    void sendRest(MigrationAccess.Pause pause) throws IOException {
        checkMachine(true);
        for (int i = 0; i < offer.disks().size(); i++) {
            if (access.disks().get(i).size() != offer.disks().get(i).size()) {
                throw new MigrationException(
                        "disk %d was resized during the migration".formatted(i));
            }
        }
        // Disks come first, so that the target flushes them while the rest arrives.
        disks.collect();
        disks.send();
        sendMemory();
        stream.flush();
        pause.flushOutput();
        sendExtensions(ExtensionPhase.DOWNTIME);
        MachineState state = pause.state();
        byte[] generation = access.generation().value();
        ByteBuffer more = ByteBuffer.allocate(1 + generation.length);
        more.put((byte) (machine.paused() ? 1 : 0)).put(generation);
        states.send(state, FrameType.FINAL_STATE, more.array());
    }

    private void sendMemory() throws IOException {
        memory().collect();
        if (offer.postCopy()) {
            memory().sendAbsent();
        } else {
            memory().send();
        }
    }

    void sendExtensions(ExtensionPhase phase) throws IOException {
        for (int i = 0; i < plan.extensions().size(); i++) {
            int index = i;
            plan.extensions()
                    .get(i)
                    .send(
                            phase,
                            message -> {
                                stream.write(
                                        FrameType.EXTENSION,
                                        FrameStream.fields().putInt(index),
                                        MemorySegment.ofArray(message));
                                pace();
                            });
        }
    }

    /** Pushes the absent pages, and returns when the target needs nothing more. */
    void postCopy() throws IOException, InterruptedException {
        meter.phase(Phase.POST_COPY);
        try {
            step(MigrationStep.SOURCE_POST_COPY);
            memory().send();
            stream.signal(FrameType.END);
        } catch (IOException e) {
            // The target closes early if it has fetched every page, or if its guest has ended.
            replies.awaitEnd();
            if (!replies.complete()) {
                throw e;
            }
        }
        replies.await(FrameType.COMPLETE);
    }

    MigrationResult result(long totalNanos, long downtimeNanos) {
        long requested = requests == null ? 0 : requests.sentBytes();
        return new MigrationResult(
                Duration.ofNanos(totalNanos),
                Duration.ofNanos(downtimeNanos),
                meter.rounds(),
                stream.sentBytes() + requested,
                memory().sentBytes() + requested,
                disks.sentBytes(),
                convergence.throttlePercent(),
                offer.postCopy());
    }

    /** Stops throttling and logging. */
    @Override
    public void close() {
        throttle.stop();
        disks.close();
        if (memory != null) {
            memory.close();
        }
    }
}
