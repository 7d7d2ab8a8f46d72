package io.queztl.e2e.migration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.management.ThreadMXBean;
import io.queztl.e2e.support.Launcher;
import io.queztl.images.disk.DiskImage;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.random.Seeds;
import io.queztl.vmm.builder.Outcome;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.migration.MigrationConnection;
import io.queztl.vmm.migration.MigrationException;
import io.queztl.vmm.migration.MigrationReceiver;
import io.queztl.vmm.migration.MigrationStep;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.management.ManagementFactory;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.zip.GZIPInputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The stream as a format: a stored one is received, and damaged ones are refused cleanly. */
class MigrationStreamTest extends CountingGuestFixture {
    /** Written by {@link #record} with version 1 of the format. */
    private static final Path STORED =
            Launcher.ROOT.resolve("testing/e2e/fixtures/migration-v1.gz");

    private static final int PREAMBLE = 12;
    private static final int HEADER = 5;
    private static final int DISK = 1 << 20;
    private static final int PART = 23;
    private static final int PAGES = 18;
    private static final int HOT_CODE = 27;
    private static final int ROUND_END = 28;

    /** Far more than a migration of this guest allocates, and far less than a length can claim. */
    private static final long MAX_ALLOCATED = 32 << 20;

    private int received;

    private static byte[] stored() throws IOException {
        try (InputStream in = new GZIPInputStream(Files.newInputStream(STORED))) {
            return in.readAllBytes();
        }
    }

    private byte[] record(boolean postCopy) throws Exception {
        VirtualMachine source =
                build(builder(config(disk("source%b.qcow2".formatted(postCopy), DISK))));
        assertThat(source.restarts()).isTrue();
        source.start();
        assertRuns(source);
        write(source.migration().disks().getFirst(), 70_000, 1000);
        VmConfig target = config(disk("target%b.qcow2".formatted(postCopy), DISK));
        InProcessMigration migration = migration(source, offer -> builder(target)).record();
        migration.sender.extension(new EchoExtension.Source(new CopyOnWriteArrayList<>()));
        migration.receiver.extension(new EchoExtension.Target(new ArrayList<>()));
        migration.at(
                MigrationStep.SOURCE_CONVERGED,
                () -> {
                    source.migration().memory().write8(UNUSED, 1);
                    source.migration().memory().discard(UNUSED + 4096, 4096);
                });
        (postCopy ? migration.postCopy() : migration).complete().close();
        return migration.recorded.toByteArray();
    }

    private static MigrationConnection replay(byte[] bytes) {
        return new MigrationConnection(
                new ByteArrayInputStream(bytes), OutputStream.nullOutputStream(), () -> {});
    }

    /** Checks a machine that has started. */
    private interface Check {
        void run(VirtualMachine machine) throws Exception;
    }

    private void receive(byte[] stream, Check check) throws Exception {
        DiskConfig disk = disk("received%d.qcow2".formatted(received++), DISK);
        try (MigrationReceiver receiver = new MigrationReceiver(replay(stream))) {
            receiver.extension(new EchoExtension.Target(new ArrayList<>()))
                    .postCopy(replay(new byte[0]))
                    .accept();
            try (VirtualMachine machine = receiver.prepare(builder(config(disk))).build()) {
                receiver.run(machine, () -> {});
                receiver.awaitComplete();
                check.run(machine);
            }
        } finally {
            Files.delete(Path.of(disk.location()));
        }
    }

    @Test
    void storedStream_isReceived_andItsGuestContinues() throws Exception {
        long checksum;
        try (DiskImage expected = open(disk("expected.raw", DISK))) {
            write(expected, 70_000, 1000);
            checksum = InProcessMigration.checksum(expected);
        }

        receive(
                stored(),
                machine -> {
                    assertRuns(machine);
                    assertThat(machine.migration().memory().read8(UNUSED)).isOne();
                    assertThat(machine.migration().powerOn()).isNotNull();
                    assertThat(InProcessMigration.checksum(machine.migration().disks().getFirst()))
                            .isEqualTo(checksum);
                });
    }

    @Test
    void newerVersion_unknownFrame_andUnknownState_areRefused() throws Exception {
        byte[] version = stored();
        version[PREAMBLE - 1]++;
        List<byte[]> unknownFrame = frames(stored());
        unknownFrame.add(5, new byte[] {99, 0, 0, 0, 0});
        String text = new String(stored(), StandardCharsets.ISO_8859_1);
        byte[] unknownState =
                text.replace("rflags", "zflags").getBytes(StandardCharsets.ISO_8859_1);

        assertThatThrownBy(() -> receive(version, machine -> {}))
                .hasMessageContaining("upgrade Queztl on the target");
        assertThatThrownBy(() -> receive(join(unknownFrame), machine -> {}))
                .hasMessageContaining("unknown frame type 99");
        assertThatThrownBy(() -> receive(unknownState, machine -> {}))
                .hasMessageContaining("the state of cpu0")
                .hasMessageContaining("does not know 'zflags'");
    }

    @Test
    void damagedStreams_causeNoCrash_andTakeBoundedMemory() throws Exception {
        fuzz(150);
    }

    @Test
    @LongTest
    @Timeout(3600)
    void manyDamagedStreams_causeNoCrash_andTakeBoundedMemory() throws Exception {
        fuzz(Integer.getInteger("queztl.test.streams", 10_000));
    }

    private void fuzz(int count) throws Exception {
        Random random = new Random(Seeds.seed("MigrationStreamTest"));
        List<List<byte[]>> originals = List.of(frames(stored()), frames(record(true)));
        originals.forEach(frames -> addHotCode(frames, random));
        ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
        int refused = 0;
        for (int i = 0; i < count; i++) {
            List<byte[]> frames = new ArrayList<>(originals.get(i % 2));
            for (int n = random.nextInt(3); n >= 0; n--) {
                damage(frames, random);
            }
            byte[] stream = join(frames);
            long before = threads.getCurrentThreadAllocatedBytes();
            try {
                receive(stream, MigrationStreamTest::assertNoDefect);
            } catch (MigrationException e) {
                refused++;
                assertRefusedByACheck(e, i);
            }
            assertThat(threads.getCurrentThreadAllocatedBytes() - before)
                    .as("stream %d", i)
                    .isLessThan(MAX_ALLOCATED);
        }
        System.out.printf("%d of %d were refused%n", refused, count);
        assertThat(refused).isBetween(count / 4, count - 1);
    }

    /**
     * The guest has no 64-bit code, so this lists random bytes as code before the first round ends.
     */
    private static void addHotCode(List<byte[]> frames, Random random) {
        byte[] code = new byte[4096];
        random.nextBytes(code);
        ByteBuffer page =
                ByteBuffer.allocate(HEADER + 4 + code.length)
                        .put((byte) PAGES)
                        .putInt(4 + code.length);
        page.putInt((int) (UNUSED / code.length) + 8).put(code);
        int blocks = 40;
        ByteBuffer list =
                ByteBuffer.allocate(HEADER + 16 * blocks).put((byte) HOT_CODE).putInt(16 * blocks);
        for (int i = 0; i < blocks; i++) {
            long offset = random.nextInt(code.length);
            list.putLong(UNUSED + 8L * code.length + offset)
                    .putLong(random.nextLong() << 12 | offset);
        }
        int end = 1;
        while (frames.get(end)[0] != ROUND_END) {
            end++;
        }
        frames.addAll(end, List.of(page.array(), list.array()));
    }

    /** A guest with damaged memory or registers may crash; Queztl may not. */
    private static void assertNoDefect(VirtualMachine machine) throws InterruptedException {
        Thread.sleep(2);
        machine.finish();
        assertThat(machine.awaitExit()).isNotInstanceOf(Outcome.Failed.class);
    }

    private static void assertRefusedByACheck(MigrationException e, int stream) {
        for (Throwable cause = e; cause != null; cause = cause.getCause()) {
            boolean check =
                    cause instanceof IOException
                            || cause instanceof VmException
                            || cause instanceof BufferUnderflowException;
            if (!check) {
                throw new AssertionError("stream " + stream, e);
            }
        }
    }

    private static void damage(List<byte[]> frames, Random random) {
        int index = pick(frames, random);
        byte[] frame = frames.get(index).clone();
        frames.set(index, frame);
        int[] extremes = {0, 1, -1, 4095, 4096, Integer.MAX_VALUE, Integer.MIN_VALUE, 40 << 20};
        switch (random.nextInt(10)) {
            case 0 -> frames.remove(index);
            case 1 -> frames.add(pick(frames, random), frame);
            case 2 -> Collections.swap(frames, index, pick(frames, random));
            case 3 -> frame[0] = (byte) random.nextInt(72);
            case 4 -> {
                int length = random.nextInt(frame.length - HEADER + 8);
                frames.set(
                        index,
                        ByteBuffer.wrap(Arrays.copyOf(frame, HEADER + length))
                                .putInt(1, length)
                                .array());
            }
            case 5, 6 -> {
                int field = random.nextInt(Math.min(6, (frame.length - 1) / 4));
                ByteBuffer.wrap(frame)
                        .putInt(1 + 4 * field, extremes[random.nextInt(extremes.length)]);
            }
            default -> frame[random.nextInt(frame.length)] = (byte) random.nextInt();
        }
    }

    /** Picks a frame; pages and parts are so many that they would crowd out the others. */
    private static int pick(List<byte[]> frames, Random random) {
        while (true) {
            int index = 1 + random.nextInt(frames.size() - 1);
            int type = frames.get(index)[0];
            if (random.nextInt(type == PAGES ? 4 : type == PART ? 2 : 1) == 0) {
                return index;
            }
        }
    }

    /** Splits a stream into its preamble and its frames. */
    private static List<byte[]> frames(byte[] stream) {
        List<byte[]> frames = new ArrayList<>(List.of(Arrays.copyOf(stream, PREAMBLE)));
        for (int at = PREAMBLE; at < stream.length; at += frames.getLast().length) {
            frames.add(
                    Arrays.copyOfRange(
                            stream, at, at + HEADER + ByteBuffer.wrap(stream).getInt(at + 1)));
        }
        return frames;
    }

    private static byte[] join(List<byte[]> frames) {
        ByteBuffer all = ByteBuffer.allocate(frames.stream().mapToInt(frame -> frame.length).sum());
        frames.forEach(all::put);
        return all.array();
    }
}
