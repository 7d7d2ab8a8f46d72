package io.queztl.runner.checkpoint;

import io.queztl.api.control.ControlConnection;
import io.queztl.api.control.ControlException;
import io.queztl.api.control.Mirroring.Position;
import io.queztl.api.control.Operation;
import io.queztl.base.json.RecordJson;
import io.queztl.devices.virtio.console.QemuAgent;
import io.queztl.images.disk.CopyBeforeWrite;
import io.queztl.images.disk.DiskUnits;
import io.queztl.images.disk.FrozenImage;
import io.queztl.images.disk.MigratableImage;
import io.queztl.linux.Log;
import io.queztl.linux.Reasons;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.journal.DiskJournal;
import io.queztl.store.checkpoint.UnitStream;
import io.queztl.vmm.builder.MigrationAccess;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.FirmwareConfig;
import io.queztl.vmm.config.VmException;
import java.io.EOFException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Serves one {@link Operation.Checkpoint}. After its instant it holds none of the machine's locks,
 * so snapshots and migrations run beside it.
 */
public final class CheckpointExport {
    private static final Duration LONGEST_PAUSE = Duration.ofSeconds(60);

    private final MigrationAccess machine;

    /** A place in the stream that has these disks. */
    private final @Nullable Position stream;

    private final @Nullable GuestAgent agent;
    private final @Nullable QemuAgent qemuAgent;
    private final List<DiskConfig> configs;
    private final List<CopyBeforeWrite> written;
    private final Path folder;
    private final DiskJournal journal;
    private final List<Integer> numbers;
    private final List<String> files = new ArrayList<>();
    private List<FrozenImage> views = List.of();
    private @Nullable String variablesFile;
    private byte[] variables = new byte[0];
    private @Nullable Position position;

    /**
     * @param configs the machine's disks, with absolute locations
     * @param folder the VM's
     */
    public CheckpointExport(
            VirtualMachine machine,
            @Nullable GuestAgent agent,
            List<DiskConfig> configs,
            Path folder,
            DiskJournal journal) {
        this.journal = journal;
        numbers =
                IntStream.range(0, configs.size())
                        .mapToObj(machine.migration()::diskNumber)
                        .toList();
        stream = journal.position();
        this.machine = machine.migration();
        this.agent = machine.paused() ? null : agent;
        qemuAgent = machine.paused() ? null : machine.peripherals().qemuAgent();
        this.configs = configs;
        written = IntStream.range(0, configs.size()).mapToObj(this.machine::writtenDisk).toList();
        this.folder = folder;
    }

    /**
     * Freezes the requested files that the machine writes, and serves them while connected.
     *
     * @param afterInstant is run once the guest is neither frozen nor paused any more
     */
    public void serve(
            Operation.Checkpoint request, ControlConnection connection, Runnable afterInstant)
            throws ControlException, IOException, InterruptedException {

        List<FrozenImage.Request> disks = new ArrayList<>();

        for (Operation.CheckpointFile wanted : request.files()) {
            int index = indexOf(wanted.file());
            if (index >= 0) {
                files.add(wanted.file());
                disks.add(
                        new FrozenImage.Request(
                                written.get(index),
                                wanted.since(),
                                wanted.overBacking()
                                        ? MigratableImage.Baseline.BACKING
                                        : MigratableImage.Baseline.ZEROES));
            } else if (isVariables(wanted.file())) {
                variablesFile = wanted.file();
            }
        }
        try {
            views = FrozenImage.prepare(disks, folder);
        } catch (IOException e) {
            throw refusal(e);
        }
        try {
            try (GuestFreeze guest = new GuestFreeze()) {
                if (request.freezeGuest() && agent != null && agent.isReady()) {
                    guest.begin(agent);
                } else if (request.freezeGuest() && qemuAgent != null && qemuAgent.isRunning()) {
                    guest.begin(qemuAgent);
                }
                if (request.pause()) {
                    freezePaused(guest, connection);
                } else {
                    freeze(guest, false, connection);
                }
            }
            afterInstant.run();
            List<DiskUnits> served = new ArrayList<>(views);
            if (variablesFile != null) {
                served.add(new Variables());
            }
            UnitStream.serve(served, connection);
        } catch (EOFException e) {
            // The daemon has what it needs.
        } finally {
            views.forEach(FrozenImage::close);
        }
    }

    private static ControlException refusal(IOException e) {
        return new ControlException(Reasons.withFile(e) + ".", e);
    }

    private void freeze(GuestFreeze guest, boolean paused, ControlConnection connection)
            throws ControlException, IOException, InterruptedException {
        try {
            FrozenImage.freeze(
                    views,
                    () -> {
                        variables = machine.variables();
                        position = journal.position();
                    });
        } catch (IOException e) {
            throw refusal(e);
        }
        if (position != null && (stream == null || !stream.stream().equals(position.stream()))) {
            position = null; // a disk has been attached meanwhile
        }
        List<Operation.FrozenFile> answer = new ArrayList<>();
        for (FrozenImage view : views) {
            answer.add(
                    new Operation.FrozenFile(
                            files.get(answer.size()),
                            view.size(),
                            view.stamp(),
                            view.incremental(),
                            numbers.get(indexOf(files.get(answer.size())))));
        }
        if (variablesFile != null) {
            String stamp = UUID.nameUUIDFromBytes(variables).toString();
            answer.add(
                    new Operation.FrozenFile(variablesFile, variables.length, stamp, false, null));
        }
        connection.answer(
                RecordJson.PLAIN.write(
                        new Operation.Frozen(answer, guest.isFrozen(), paused, position)));
    }

    /** The exchange has a thread of its own, so that a silent client cannot prolong the pause. */
    private void freezePaused(GuestFreeze guest, ControlConnection connection)
            throws ControlException, IOException, InterruptedException {
        FutureTask<Boolean> exchange =
                new FutureTask<>(() -> {
                    freeze(guest, true, connection);
                    UnitStream.awaitResume(connection);
                    return true;
                });
        try {
            machine.whilePaused(() -> runInTime(exchange, connection));
            exchange.get(0, TimeUnit.SECONDS);
        } catch (VmException e) {
            throw new ControlException(e);
        } catch (ExecutionException | TimeoutException e) {
            if (e.getCause() instanceof ControlException refused) {
                throw refused;
            }
            throw new IOException("the client has not resumed the VM", e);
        }
    }

    private static void runInTime(Runnable exchange, ControlConnection connection) {
        try {
            if (!Thread.ofPlatform()
                    .daemon()
                    .name("queztl-backup")
                    .start(exchange)
                    .join(LONGEST_PAUSE)) {
                connection.close();
            }
        } catch (IOException e) {
            Log.debug(CheckpointExport.class, "closing a silent connection", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private int indexOf(String file) {
        for (int i = 0; i < configs.size(); i++) {
            DiskConfig disk = configs.get(i);
            if (!disk.readOnly() && isSame(disk.location(), file)) {
                return i;
            }
        }
        return -1;
    }

    private boolean isVariables(String file) {
        return machine.config().firmware() instanceof FirmwareConfig firmware
                && firmware.keep() instanceof Path kept
                && isSame(kept.toString(), file);
    }

    private static boolean isSame(String location, String file) {
        try {
            return location.equals(file) || Files.isSameFile(Path.of(location), Path.of(file));
        } catch (IOException | InvalidPathException e) {
            return false; // a disk on a server, or a temporary one
        }
    }

    /** The firmware's variables, which the machine has in memory. */
    private final class Variables implements DiskUnits {
        @Override
        public long size() {
            return variables.length;
        }

        @Override
        public BitSet units() {
            BitSet all = new BitSet();
            all.set(0, Math.ceilDiv(variables.length, UNIT));
            return all;
        }

        @Override
        public boolean read(int unit, byte[] target) {
            byte[] padded = Arrays.copyOfRange(variables, unit * UNIT, (unit + 1) * UNIT);
            System.arraycopy(padded, 0, target, 0, UNIT);
            return true;
        }

        @Override
        public void close() {}
    }
}
