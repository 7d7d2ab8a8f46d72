package io.queztl;

import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.cluster.MigrationProgress;
import io.queztl.api.cluster.MigrationResult;
import io.queztl.api.cluster.MigrationService;
import io.queztl.api.spec.AcceleratorChoice;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Where and how {@link Vm#migrate} migrates a VM. It is immutable: the methods return copies. */
public final class Migration {
    private final @Nullable String node;
    private final boolean postCopy;
    private final int lingerSeconds;
    private final long bytesPerSecond;
    private final List<String> shared;
    private final @Nullable AcceleratorChoice accelerator;
    private final Consumer<Progress> listener;

    /**
     * The progress of a migration.
     *
     * @param phase {@code checking}, {@code content}, {@code preparing}, {@code pre-copy}, {@code
     *     switching} or {@code post-copy}; later versions may add to them
     * @param sentBytes in this phase
     * @param remainingBytes in this phase; it may grow while the guest runs
     * @param round of pre-copy, from 1
     * @param throttlePercent how much of the guest's CPU time is withheld
     */
    public record Progress(
            String phase, long sentBytes, long remainingBytes, int round, int throttlePercent) {}

    /**
     * A completed migration.
     *
     * @param downtime how long the guest was paused; zero if the VM was not running
     * @param anchoredConnections connections to the outside that the source still relays
     */
    public record Result(
            Duration total, Duration downtime, long sentBytes, int anchoredConnections) {}

    private Migration(
            @Nullable String node,
            boolean postCopy,
            int lingerSeconds,
            long bytesPerSecond,
            List<String> shared,
            @Nullable AcceleratorChoice accelerator,
            Consumer<Progress> listener) {
        this.accelerator = accelerator;
        this.node = node;
        this.postCopy = postCopy;
        this.lingerSeconds = lingerSeconds;
        this.bytesPerSecond = bytesPerSecond;
        this.shared = List.copyOf(shared);
        this.listener = listener;
    }

    /** Returns a migration to a node of the cluster; see {@link VmHost#nodes}. */
    public static Migration to(String node) {
        return defaults(Objects.requireNonNull(node, "node"));
    }

    /** Returns a migration into a new process on the VM's node. It needs no cluster. */
    public static Migration toSameNode() {
        return defaults(null);
    }

    private static Migration defaults(@Nullable String node) {
        return new Migration(
                node, false, MigrationOptions.DEFAULT.lingerSeconds(), 0, List.of(), null, _ -> {});
    }

    /**
     * Starts the guest at the target early, and sends the rest of its memory afterwards. The VM is
     * lost if either node fails meanwhile. Only for the software CPU.
     */
    public Migration postCopy() {
        return new Migration(
                node, true, lingerSeconds, bytesPerSecond, shared, accelerator, listener);
    }

    /** Sets how long the source relays open connections to the outside; 10 minutes by default. */
    public Migration linger(Duration time) {
        if (time.isNegative()) {
            throw new IllegalArgumentException("the linger time must not be negative");
        }
        int seconds = Math.clamp(time.toSeconds(), 0, Integer.MAX_VALUE);
        return new Migration(
                node, postCopy, seconds, bytesPerSecond, shared, accelerator, listener);
    }

    /** Limits how much is copied in a second while the guest runs at the source. */
    public Migration bandwidth(MiB perSecond) {
        return new Migration(
                node, postCopy, lingerSeconds, perSecond.bytes(), shared, accelerator, listener);
    }

    /**
     * Declares that a volume, or the folder with this absolute path, is the same storage on both
     * nodes, so that it is not copied.
     */
    public Migration shared(String volumeOrFolder) {
        List<String> all = new ArrayList<>(shared);
        all.add(volumeOrFolder);
        return new Migration(
                node, postCopy, lingerSeconds, bytesPerSecond, all, accelerator, listener);
    }

    /** Continues this run on another accelerator. */
    public Migration accelerator(Accelerator other) {
        return new Migration(
                node, postCopy, lingerSeconds, bytesPerSecond, shared, other.choice(), listener);
    }

    /** Sets a listener, which is called on the thread that calls {@link Vm#migrate}. */
    public Migration onProgress(Consumer<Progress> other) {
        Objects.requireNonNull(other, "listener");
        return new Migration(
                node, postCopy, lingerSeconds, bytesPerSecond, shared, accelerator, other);
    }

    Result run(MigrationService service, VmHandle vm, boolean check) {
        MigrationOptions options =
                new MigrationOptions(
                        check,
                        postCopy,
                        lingerSeconds,
                        bytesPerSecond,
                        shared,
                        accelerator,
                        vm.isOwned());
        MigrationResult result =
                Failures.call(() -> service.migrate(vm.id(), node, options, this::report));
        if (!check) {
            vm.audit("migration.migrate", Objects.toString(node, ""));
        }
        return new Result(
                Duration.ofMillis(result.totalMillis()),
                Duration.of(result.downtimeMicros(), ChronoUnit.MICROS),
                result.sentBytes(),
                result.anchoredConnections());
    }

    private void report(MigrationProgress now) {
        listener.accept(
                new Progress(
                        now.phase(),
                        now.sentBytes(),
                        now.remainingBytes(),
                        now.round(),
                        now.throttlePercent()));
    }
}
