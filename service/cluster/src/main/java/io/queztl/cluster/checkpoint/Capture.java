package io.queztl.cluster.checkpoint;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Mirroring.Position;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.base.CommandException;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.cluster.migration.FolderSurvey;
import io.queztl.guests.identity.StoredIdentity;
import io.queztl.images.disk.Ceph;
import io.queztl.images.disk.DiskUnits;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.images.disk.MigratableImage;
import io.queztl.images.disk.RbdName;
import io.queztl.images.disk.UnlockedImage;
import io.queztl.node.LocalNode;
import io.queztl.store.checkpoint.Checkpoint;
import io.queztl.store.checkpoint.DeltaSender;
import io.queztl.store.checkpoint.UnitStream;
import io.queztl.store.journal.StreamEnd;
import io.queztl.store.vm.LogMarks;
import io.queztl.store.vm.OutputLog;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmRun;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * One checkpoint or backup on the VM's own node. The disks of a running VM are frozen by its
 * process, at one instant. Other files are read without a lock, so that the VM can start meanwhile;
 * {@link #confirm} then fails.
 */
public final class Capture implements AutoCloseable {
    /** How much of the end of a log is kept, in whole blocks of its format. */
    private static final int LOG_BLOCKS = 4;

    private static final int LOG_BLOCK = 1 << 20;

    private final StoredVm vm;
    private final Instant taken = Instant.now();
    private final @Nullable ControlClient runner;
    private final CheckpointPlan plan;
    private final List<DeltaSender.Source> sources = new ArrayList<>();

    /** The disks that no process has frozen. */
    private final List<CheckpointPlan.Stamped> resting = new ArrayList<>();

    /** Likewise, in Ceph. */
    private final List<RbdName> restingInCeph = new ArrayList<>();

    private final Ceph ceph;
    private final long runs;
    private Operation.Frozen answer = new Operation.Frozen(List.of(), false, false, null);

    // By the keys of the disks: their numbers in the stream, and the stamps of those in resting.
    private final Map<String, Integer> numbers = new HashMap<>();
    private final Map<String, String> stamps = new HashMap<>();

    /** Lists what is to be copied. */
    @FunctionalInterface
    public interface Planner {
        /** Is called once the VM's disks exist. */
        CheckpointPlan plan() throws IOException;
    }

    /** The checkpoint cannot be taken, whichever node is to receive it. */
    public static final class Failure extends IOException {
        private static final long serialVersionUID = 1L;

        Failure(Exception cause) {
            super(
                    cause instanceof NoSuchFileException
                            ? cause.getMessage() + " is missing"
                            : cause.getMessage(),
                    cause);
        }
    }

    /** Connects to the VM if it runs, and makes the plan. */
    public Capture(LocalNode node, StoredVm vm, Planner planner) throws Failure {
        this.vm = vm;
        ceph = new Ceph(node.home().environment());
        runs = runs(vm);
        ControlClient client = null;
        try {
            if (vm.running()) {
                client = connect(node, vm);
                // A process that answers has created its disks, so the plan will list them all.
                Operations.ask(client, new Operation.Info());
            }
            plan = planner.plan();
        } catch (IOException | CommandException e) {
            if (client != null) {
                client.close();
            }
            throw new Failure(e);
        }
        runner = client;
    }

    private static ControlClient connect(LocalNode node, StoredVm vm) throws IOException {
        try {
            return ControlClient.connect(RuntimeFolder.of(node.home()), vm.title());
        } catch (CommandException e) {
            throw new IOException(
                    "the VM is starting or ending, or has lost its control socket", e);
        }
    }

    private static long runs(StoredVm vm) {
        return vm.run() instanceof VmRun last ? last.number() : 0;
    }

    /** Returns what is copied. */
    public CheckpointPlan plan() {
        return plan;
    }

    /** Returns whether the VM was running. */
    public boolean isLive() {
        return runner != null;
    }

    /** Returns whether the guest's file systems were frozen at the instant. */
    public boolean wasGuestFrozen() {
        return answer.guestFrozen();
    }

    /** The checkpoint has all that the guest had written by then. */
    Instant taken() {
        return taken;
    }

    /**
     * Fixes the checkpoint's instant, and returns its parts.
     *
     * @param earlier the parts that the receiver has
     * @param freezeGuest freeze the guest's file systems for the instant
     * @param pause keep the VM paused until {@link #resume}, which must come before any read
     */
    public List<DeltaSender.Source> freeze(
            List<Checkpoint.Part> earlier, boolean freezeGuest, boolean pause) throws Failure {
        try {
            if (runner != null) {
                answer =
                        Operations.ask(
                                runner,
                                new Operation.Checkpoint(files(earlier), freezeGuest, pause));
                if (pause && !answer.paused()) {
                    throw new IOException("the VM's process is of an older Queztl; restart the VM");
                }
            }
            List<Operation.FrozenFile> frozen = answer.files();
            List<String> files = frozen.stream().map(Operation.FrozenFile::file).toList();
            for (CheckpointPlan.Item item : plan.items()) {
                int position = files.indexOf(item.location());
                if (runner == null || position < 0) {
                    sources.add(item.isInCeph() ? fromCeph(item) : fromFile(item));
                    continue;
                }
                Operation.FrozenFile disk = frozen.get(position);
                if (disk.disk() instanceof Integer number) {
                    numbers.put(item.target().key(), number);
                }
                sources.add(
                        new DeltaSender.Source(
                                new Checkpoint.Part(item.target(), disk.size(), disk.stamp()),
                                UnitStream.remote(runner.connection(), position, disk.size()),
                                disk.incremental()));
            }
            return sources;
        } catch (IOException | CommandException e) {
            throw new Failure(e);
        }
    }

    /** Returns where a journal continues it, after {@link #freeze}; null if none does. */
    Checkpoint.@Nullable Mark mark() throws Failure {
        if (runner != null) {
            return answer.position() instanceof Position position
                    ? new Checkpoint.Mark(position, numbers)
                    : null;
        }
        if (StreamEnd.read(vm) instanceof StreamEnd end
                && end.disks().keySet().equals(Set.copyOf(stamps.values()))) {
            stamps.forEach((key, stamp) ->
                    numbers.put(key, Objects.requireNonNull(end.disks().get(stamp))));
            return new Checkpoint.Mark(end.position(), numbers);
        }
        try {
            // A failover would prefer this checkpoint to the changes that continue an earlier one.
            StreamEnd.delete(vm);
        } catch (IOException e) {
            throw new Failure(e);
        }
        return null;
    }

    /** Resumes the VM if it is paused for the copy; fails if it has resumed by itself. */
    public void resume() throws IOException {
        try {
            if (runner != null && answer.paused()) {
                UnitStream.resume(runner.connection());
            }
        } catch (IOException e) {
            throw new IOException(
                    "the VM has ended, or the last changes to its folder volumes took over a minute to read; use disk volumes for large files",
                    e);
        }
    }

    /** Nothing tells what was written to such an image, so it gets a new stamp each time. */
    private DeltaSender.Source fromCeph(CheckpointPlan.Item item) throws IOException {
        RbdName name = RbdName.parse(item.location());
        UnlockedImage image = new UnlockedImage(ceph.open(name, true));
        restingInCeph.add(name);
        return new DeltaSender.Source(
                new Checkpoint.Part(item.target(), image.size(), UUID.randomUUID().toString()),
                image,
                false);
    }

    private List<Operation.CheckpointFile> files(List<Checkpoint.Part> earlier) {
        List<Operation.CheckpointFile> files = new ArrayList<>();
        for (CheckpointPlan.Item item : plan.items()) {
            if (item.target().kind() != Checkpoint.Kind.FILE || mayBeOpen(item)) {
                Checkpoint.Part old =
                        earlier.stream()
                                .filter(part -> part.target().equals(item.target()))
                                .findAny()
                                .orElse(null);
                files.add(
                        new Operation.CheckpointFile(
                                item.location(),
                                old == null ? null : old.stamp(),
                                item.target().backing() != null));
            }
        }
        return files;
    }

    /** Such a file has the firmware's variables. */
    private static boolean mayBeOpen(CheckpointPlan.Item item) {
        String name = item.target().name();
        return name.startsWith(FolderSurvey.ATTACHED) || name.equals(StoredIdentity.VARIABLES);
    }

    private DeltaSender.Source fromFile(CheckpointPlan.Item item) throws IOException {
        Checkpoint.Target target = item.target();
        CheckpointPlan.Stamped file = CheckpointPlan.Stamped.of(item.file());
        boolean disk = target.kind() != Checkpoint.Kind.FILE;
        if (disk) {
            resting.add(file);
            stamps.put(target.key(), file.stamp());
        }
        if (disk && runner != null) {
            // Opening it fails if a process is writing it after all.
            Images.open(item.file(), target.format(), new ImageOptions(true, item.overlay()))
                    .close();
        }
        UnlockedImage image =
                new UnlockedImage(
                        item.file(),
                        target.format(),
                        item.overlay(),
                        target.backing() == null
                                ? MigratableImage.Baseline.ZEROES
                                : MigratableImage.Baseline.BACKING);
        // The time of a block device does not show that a run has written it.
        String run = disk && vm.run() instanceof VmRun last ? " " + last.number() : "";
        boolean log =
                List.of(vm.log(), LogMarks.file(vm.log()), OutputLog.file(vm))
                        .contains(item.file());
        return new DeltaSender.Source(
                new Checkpoint.Part(target, image.size(), file.stamp() + run),
                log ? new LogEnd(image) : image,
                false);
    }

    /** Checks that what has been read was all of one instant. */
    public void confirm() throws Failure {
        try {
            if (runner == null && (vm.running() || runs(vm) != runs)) {
                throw new IOException("the VM has started during the copy");
            }
            for (RbdName name : restingInCeph) {
                ceph.open(name, true).close(); // fails if it has a writer
            }
            for (CheckpointPlan.Stamped file : resting) {
                file.requireUnchanged();
            }
            for (CheckpointPlan.Stamped file : plan.contents().values()) {
                file.requireUnchanged();
            }
        } catch (IOException e) {
            throw new Failure(e);
        }
    }

    /** Releases the frozen disks, and makes their reads fail. Any thread may call. */
    public void disconnect() {
        if (runner != null) {
            runner.close();
        }
    }

    @Override
    public void close() throws IOException {
        disconnect();
        for (DeltaSender.Source source : sources) {
            source.units().close();
        }
    }

    /** Selects only the end of a log, whose beginning may be a hole anyway. */
    private record LogEnd(DiskUnits log) implements DiskUnits {
        @Override
        public long size() {
            return log.size();
        }

        @Override
        public BitSet units() throws IOException {
            BitSet units = log.units();
            long dropped = Math.max(0, size() / LOG_BLOCK - LOG_BLOCKS);
            units.clear(0, (int) (dropped * LOG_BLOCK / UNIT));
            return units;
        }

        @Override
        public boolean read(int unit, byte[] target) throws IOException {
            return log.read(unit, target);
        }

        @Override
        public void close() throws IOException {
            log.close();
        }
    }
}
