package io.queztl.e2e.migration;

import io.queztl.images.disk.DiskImage;
import io.queztl.linux.HostFile;
import io.queztl.linux.SparseCopy;
import io.queztl.machine.cpu.Vcpu;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.RamFile;
import io.queztl.machine.memory.SecondStage;
import io.queztl.vmm.builder.MachineBuilder;
import io.queztl.vmm.builder.Outcome;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.migration.HandOver;
import io.queztl.vmm.migration.MigrationConnection;
import io.queztl.vmm.migration.MigrationException;
import io.queztl.vmm.migration.MigrationOffer;
import io.queztl.vmm.migration.MigrationReceiver;
import io.queztl.vmm.migration.MigrationResult;
import io.queztl.vmm.migration.MigrationSender;
import io.queztl.vmm.migration.MigrationSettings;
import io.queztl.vmm.migration.MigrationStep;
import java.io.ByteArrayOutputStream;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.lang.foreign.MemorySegment;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * One migration between two machines of this JVM, over loopback sockets of its own. It uses no test
 * library, so that it also runs in the machine of {@code scripts/kvm-bed.sh}.
 */
public final class InProcessMigration {
    /** A busy host must not make a test's guest be throttled. */
    static final MigrationSettings PATIENT =
            MigrationSettings.DEFAULT
                    .withDowntime(Duration.ofSeconds(60))
                    .withSilence(Duration.ofMinutes(5));

    private static final int WALL_CLOCK_MSR = 0x4b56_4d00;
    private static final int WALL_CLOCK_BYTES = 12;

    /** Prepares the target's files and builder. */
    public interface Target {
        MachineBuilder builder(MigrationOffer offer) throws IOException;
    }

    final MigrationSender sender;
    final MigrationReceiver receiver;

    /** The hooks that have run, in order. */
    final List<String> hooks = new CopyOnWriteArrayList<>();

    /** All that the source has written to the first connection, if {@link #record} was called. */
    final ByteArrayOutputStream recorded = new ByteArrayOutputStream();

    @Nullable MigrationResult result;
    @Nullable MigrationException sourceFailure;
    volatile @Nullable Exception targetFailure;

    /** The target's machine, once it has started; the test closes it. */
    volatile @Nullable VirtualMachine started;

    private final VirtualMachine source;
    private final Target target;
    private final List<Socket> sockets = new ArrayList<>();
    private boolean compare = true;
    private volatile boolean recording;

    public InProcessMigration(VirtualMachine source, Target target) throws IOException {
        this.source = source;
        this.target = target;
        List<MigrationConnection> ends = connect();
        MigrationConnection first = ends.getFirst();
        OutputStream out =
                new FilterOutputStream(first.out()) {
                    @Override
                    public void write(byte[] bytes, int start, int length) throws IOException {
                        if (recording) {
                            recorded.write(bytes, start, length);
                        }
                        this.out.write(bytes, start, length);
                    }
                };
        sender =
                new MigrationSender(
                                source, new MigrationConnection(first.in(), out, first.closer()))
                        .settings(PATIENT);
        receiver = new MigrationReceiver(ends.getLast()).silence(PATIENT.silence());
    }

    private List<MigrationConnection> connect() throws IOException {
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            Socket client = new Socket(server.getInetAddress(), server.getLocalPort());
            Socket accepted = server.accept();
            sockets.addAll(List.of(client, accepted));
            return List.of(MigrationConnection.of(client), MigrationConnection.of(accepted));
        }
    }

    public InProcessMigration postCopy() throws IOException {
        List<MigrationConnection> ends = connect();
        sender.postCopy(ends.getFirst());
        receiver.postCopy(ends.getLast());
        return withoutComparison();
    }

    InProcessMigration sameHost() {
        sender.sameHost();
        return withoutComparison();
    }

    /** Omits the comparison of memory and disks, which lengthens the downtime. */
    InProcessMigration withoutComparison() {
        compare = false;
        return this;
    }

    InProcessMigration record() {
        recording = true;
        return this;
    }

    /** Runs an action at one step of either side. */
    InProcessMigration at(MigrationStep step, Runnable action) {
        Consumer<MigrationStep> observer =
                reached -> {
                    if (reached == step) {
                        action.run();
                    }
                };
        sender.onStep(observer);
        receiver.onStep(observer);
        return this;
    }

    /** Breaks the connections. */
    void disconnect() {
        for (Socket socket : sockets) {
            try {
                socket.close();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    /** Runs both sides to their end, and keeps what each has returned or thrown. */
    InProcessMigration attempt() throws InterruptedException {
        Thread receiving = Thread.ofPlatform().start(this::receive);
        try {
            result = sender.run(hook("left", () -> {}));
        } catch (MigrationException e) {
            sourceFailure = e;
        }
        receiving.join();
        return this;
    }

    /** Runs a migration that must succeed, closes the source, and returns the target. */
    public VirtualMachine complete() throws InterruptedException {
        attempt();
        if (sourceFailure != null || targetFailure != null) {
            throw new AssertionError("source: " + sourceFailure, targetFailure);
        }
        if (!(source.awaitExit() instanceof Outcome.Migrated)) {
            throw new AssertionError("the source has ended with " + source.awaitExit());
        }
        source.close();
        return Objects.requireNonNull(started);
    }

    public MigrationResult result() {
        return Objects.requireNonNull(result);
    }

    MigrationException sourceFailure() {
        return Objects.requireNonNull(sourceFailure, "the migration has succeeded");
    }

    private void receive() {
        VirtualMachine machine = null;
        try (receiver) {
            try {
                MigrationOffer offer = receiver.accept();
                VirtualMachine built = receiver.prepare(target.builder(offer)).build();
                machine = built;
                receiver.run(built, hook("here", () -> compare(built)));
                started = built;
                receiver.awaitComplete();
            } catch (IOException | RuntimeException e) {
                targetFailure = e;
                receiver.refuse(String.valueOf(e.getMessage()));
            }
        }
        if (machine != null && started == null) {
            machine.close();
        }
    }

    private HandOver hook(String name, HandOver action) {
        return new HandOver() {
            @Override
            public void commit() throws IOException {
                hooks.add(name);
                action.commit();
            }

            @Override
            public void revert() {
                hooks.add("not " + name);
            }
        };
    }

    private void compare(VirtualMachine machine) throws IOException {
        if (!compare) {
            return;
        }
        if (machine.migration().accelerator().name().equals("kvm")) {
            copyWallClock(machine);
        }
        if (!checksums(source).equals(checksums(machine))) {
            long first =
                    source.migration().memory().ram().mismatch(machine.migration().memory().ram());
            throw new IOException(
                    first < 0 ? "the disks differ" : "the memory differs at 0x%x".formatted(first));
        }
    }

    /** KVM writes the host's date into the guest whenever this register is restored. */
    private void copyWallClock(VirtualMachine machine) {
        for (Vcpu cpu : source.migration().cpus().vcpus()) {
            long address = cpu.state().msrs().getOrDefault(WALL_CLOCK_MSR, 0L);
            if (address != 0) {
                byte[] date = new byte[WALL_CLOCK_BYTES];
                source.migration().memory().read(address, date, 0, date.length);
                machine.migration().memory().write(address, date);
            }
        }
    }

    /** The checksums of a paused machine's memory and of each of its disks. */
    static List<Long> checksums(VirtualMachine machine) throws IOException {
        List<Long> sums = new ArrayList<>();
        CRC32C crc = new CRC32C();
        RamFile ram = machine.migration().ram();
        try (HostFile file = ram.open()) {
            SparseCopy.read(
                    file,
                    0,
                    ram.bytes(),
                    (at, pages) -> {
                        for (long page = 0;
                                page < pages.byteSize();
                                page += SecondStage.PAGE_SIZE) {
                            crc.update(ByteBuffer.allocate(Long.BYTES).putLong(at + page).flip());
                            crc.update(
                                    pages.asSlice(page, SecondStage.PAGE_SIZE)
                                            .toArray(GuestMemory.I8));
                        }
                    });
        }
        sums.add(crc.getValue());
        for (DiskImage disk : machine.migration().disks()) {
            sums.add(checksum(disk));
        }
        return sums;
    }

    static long checksum(DiskImage disk) throws IOException {
        CRC32C crc = new CRC32C();
        byte[] bytes = new byte[1 << 20];
        for (long at = 0; at < disk.size(); at += bytes.length) {
            int length = (int) Math.min(bytes.length, disk.size() - at);
            disk.read(at, MemorySegment.ofArray(bytes).asSlice(0, length));
            crc.update(bytes, 0, length);
        }
        return crc.getValue();
    }
}
