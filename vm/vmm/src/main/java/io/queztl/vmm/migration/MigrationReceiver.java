package io.queztl.vmm.migration;

import io.queztl.vmm.builder.MachineBuilder;
import io.queztl.vmm.builder.MigrationAccess;
import io.queztl.vmm.builder.Outcome;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.migration.FrameStream.Frame;
import io.queztl.vmm.migration.MigrationException.Failure;
import io.queztl.vmm.snapshot.StateDelta;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Receives a machine from a {@link MigrationSender}. One thread calls {@link #accept}, builds the
 * machine from a builder passed through {@link #prepare}, and calls {@link #run} in place of {@link
 * VirtualMachine#start}. The stream is untrusted.
 *
 * <p>An error message to the source is a promise that the guest has not run here and never will, so
 * none is sent once the guest has started.
 */
public final class MigrationReceiver implements AutoCloseable {
    private static final Runnable NOTHING = () -> {};

    private final FrameStream stream;
    private final StreamWatch watch;
    private final TargetExtensions extensions;
    private Duration silence = MigrationSettings.DEFAULT.silence();
    private Consumer<MigrationStep> steps = step -> {};
    private @Nullable MigrationOffer offer;
    private @Nullable FrameStream requests;
    private @Nullable AbsentPages absent;

    /** Completed when the started guest has all of its memory, or with the failure of post-copy. */
    private final CompletableFuture<@Nullable MigrationException> complete =
            new CompletableFuture<>();

    /** Whether the guest has started here, or the migration has failed. */
    private boolean decided;

    /** Ends the exchange after the guest has started. */
    private @Nullable Thread finisher;

    /** Takes over the connection; nothing is read yet. */
    public MigrationReceiver(MigrationConnection connection) {
        stream = new FrameStream(connection, "source");
        watch = new StreamWatch(stream);
        extensions = new TargetExtensions(stream);
    }

    /** Adds an extension: before {@link #accept} if it receives messages of the set-up phase. */
    public MigrationReceiver extension(TargetExtension extension) {
        extensions.add(extension);
        return this;
    }

    /** Sets the observer of steps, which may block, or throw to fail the migration. */
    public MigrationReceiver onStep(Consumer<MigrationStep> observer) {
        steps = observer;
        return this;
    }

    /** Sets how long the source may send nothing; before {@link #accept}. */
    public MigrationReceiver silence(Duration limit) {
        silence = limit;
        return this;
    }

    /** Supplies the second connection, if the offer is for post-copy; before {@link #run}. */
    public MigrationReceiver postCopy(MigrationConnection pages) {
        requests = new FrameStream(pages, "source");
        return this;
    }

    /** Reads the offer and the extensions' messages of the set-up phase. */
    public MigrationOffer accept() throws MigrationException {
        watch.start(silence);
        try {
            stream.readVersion();
            MigrationOffer offered = readOffer();
            extensions.offered(offered.extensions());
            readExtensionsUntil(FrameType.SETUP_END);
            extensions.end(ExtensionPhase.SETUP);
            offer = offered;
            steps.accept(MigrationStep.TARGET_OFFERED);
            return offered;
        } catch (IOException | RuntimeException | OutOfMemoryError e) {
            throw fail(e, true);
        }
    }

    private MigrationOffer readOffer() throws IOException {
        Frame frame = stream.read();
        if (frame.type() != FrameType.OFFER) {
            throw frame.type().unexpected();
        }
        try {
            return StateDelta.decode(MigrationOffer.class, frame.payload(), null);
        } catch (IllegalArgumentException e) {
            throw new MigrationException("cannot read the source's offer: " + e.getMessage());
        }
    }

    private void readExtensionsUntil(FrameType end) throws IOException {
        for (Frame frame; (frame = stream.read()).type() != end; ) {
            if (frame.type() != FrameType.EXTENSION) {
                throw frame.type().unexpected();
            }
            extensions.receive(frame);
        }
    }

    private MigrationOffer offer() {
        return Objects.requireNonNull(offer, "no offer has been accepted");
    }

    /** Makes a builder build an empty machine for the accepted offer, and returns the builder. */
    public MachineBuilder prepare(MachineBuilder builder) {
        return builder.incoming(offer().incoming());
    }

    /**
     * Fills the machine and starts it. If the user had paused it, it stays paused.
     *
     * @param here records that the VM is here, between GO and the start
     * @throws MigrationException if the guest has not run here; the caller closes the machine
     */
    public void run(VirtualMachine machine, HandOver here) throws MigrationException {
        MigrationAccess access = machine.migration();
        // Linking a lambda or loading a class takes a millisecond, so none is left for the
        // downtime.
        Runnable start = access.starter(false);
        Runnable startPaused = access.starter(true);
        Consumer<TargetExtension> started = TargetExtension::started;
        HandedOverFiles files = new HandedOverFiles(access, offer());
        boolean paused;
        try {
            access.begin();
            try {
                paused = receive(machine);
            } finally {
                access.allowClose();
            }
        } catch (IOException | InterruptedException | RuntimeException | OutOfMemoryError e) {
            throw fail(e, true);
        }
        long go = System.nanoTime();
        takeOver(machine, files, here);
        decided = true;
        if (absent == null) {
            access.finish();
            complete.complete(null);
        }
        (paused ? startPaused : start).run();
        long startNanos = System.nanoTime() - go;
        extensions.notifyEach(started);
        try {
            steps.accept(MigrationStep.TARGET_STARTED);
            stream.write(FrameType.RAN, FrameStream.fields().putLong(startNanos));
            stream.flush();
        } catch (IOException | RuntimeException e) {
            // The guest runs here all the same; the source stays paused until it learns that.
            watch.fail(e);
            stream.close();
        }
        finisher =
                Thread.ofPlatform().daemon().name("queztl-migration").start(() -> finish(machine));
    }

    /** Receives everything up to GO, and returns whether the user has paused the VM. */
    private boolean receive(VirtualMachine machine) throws IOException {
        MigrationAccess access = machine.migration();
        MigrationOffer offered = offer();
        offered.check(access, extensions.names());
        if (offered.postCopy()) {
            if (requests == null) {
                throw new MigrationException("post-copy needs a second connection");
            }
            absent = new AbsentPages(machine, requests);
        }
        boolean paused;
        try (TargetTransfer transfer =
                new TargetTransfer(machine, offered, stream, extensions, steps, absent)) {
            access.startThreads();
            watch.onTick(() -> checkWhileReceiving(machine));
            steps.accept(MigrationStep.TARGET_BUILT);
            stream.signal(FrameType.BUILT);
            paused = transfer.receive();
        }
        steps.accept(MigrationStep.TARGET_RESTORED);
        stream.signal(FrameType.READY);
        steps.accept(MigrationStep.TARGET_READY_SENT);
        readExtensionsUntil(FrameType.GO);
        watch.onTick(NOTHING);
        return paused;
    }

    /** Runs on the watch's thread. */
    private void checkWhileReceiving(VirtualMachine machine) {
        if (machine.ended()) {
            watch.fail(TargetTransfer.stopped());
        }
    }

    private void takeOver(VirtualMachine machine, HandedOverFiles files, HandOver here)
            throws MigrationException {
        boolean committed = false;
        try {
            steps.accept(MigrationStep.TARGET_GO);
            files.acquire();
            committed = true;
            here.commit();
            steps.accept(MigrationStep.TARGET_HERE);
            extensions.end(ExtensionPhase.GO);
            if (machine.ended()) {
                throw TargetTransfer.stopped();
            }
        } catch (IOException | RuntimeException | OutOfMemoryError e) {
            boolean undone = true;
            try {
                files.release();
                if (committed) {
                    here.revert();
                }
            } catch (IOException | RuntimeException again) {
                // The VM may be recorded as being here, so the source must not be told to resume.
                e.addSuppressed(again);
                undone = false;
            }
            throw fail(e, undone);
        }
    }

    private void finish(VirtualMachine machine) {
        AbsentPages pages = absent;
        if (pages != null) {
            postCopy(machine, pages);
        }
        watch.closeSoon();
        stream.drainAndClose();
    }

    private void postCopy(VirtualMachine machine, AbsentPages pages) {
        MigrationException lost = null;
        try {
            steps.accept(MigrationStep.TARGET_POST_COPY);
            for (Frame frame;
                    !machine.ended() && (frame = stream.read()).type() != FrameType.END; ) {
                pages.fill(frame);
            }
            if (!pages.complete() && !machine.ended()) {
                throw MigrationException.malformed("it ends with pages missing");
            }
        } catch (IOException | RuntimeException | OutOfMemoryError e) {
            if (!pages.complete() && !machine.ended()) {
                String reason = MigrationException.describe(watch.fail(e));
                machine.migration().end(new Outcome.MigrationFailed(reason));
                lost = new MigrationException(Failure.LOST, reason, e);
            }
        }
        pages.close();
        machine.migration().finish();
        complete.complete(lost);
        try {
            if (lost == null) {
                stream.signal(FrameType.COMPLETE);
            } else {
                stream.close();
            }
        } catch (IOException e) {
            // The guest needs nothing more from the source.
        }
    }

    /**
     * Waits until the guest has all of its memory, which only post-copy delays; after {@link #run}.
     *
     * @throws MigrationException if post-copy has failed; the VM has ended with {@link
     *     Outcome.MigrationFailed}
     */
    public void awaitComplete() throws MigrationException {
        MigrationException lost = complete.join();
        if (lost != null) {
            throw lost;
        }
    }

    /** Fails the migration with a message for the source, unless its result is already decided. */
    public void refuse(String message) {
        if (!decided) {
            fail(new IOException(message), true);
        }
    }

    private MigrationException fail(Throwable cause, boolean tellSource) {
        decided = true;
        MigrationException failure = watch.fail(cause);
        complete.complete(failure);
        extensions.notifyEach(TargetExtension::aborted);
        if (tellSource && !(cause instanceof FrameStream.PeerError)) {
            stream.sendError(MigrationException.describe(failure));
            stream.drainAndClose();
        }
        closeConnections();
        return failure;
    }

    private void closeConnections() {
        stream.close();
        if (absent != null) {
            absent.close();
        } else if (requests != null) {
            requests.close();
        }
    }

    /** Refuses an undecided migration, or waits for the end of post-copy; then closes. */
    @Override
    public void close() {
        if (offer != null) {
            refuse("the target has given up");
        }
        try {
            if (finisher != null) {
                finisher.join();
            }
            closeConnections();
        } catch (InterruptedException e) {
            // Post-copy continues on its thread, which closes the connections.
            Thread.currentThread().interrupt();
        }
    }
}
