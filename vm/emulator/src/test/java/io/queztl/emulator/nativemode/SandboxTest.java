package io.queztl.emulator.nativemode;

import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.linux.Memfd;
import io.queztl.linux.Mmap;
import io.queztl.linux.ProcessTree;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Real sandboxed processes, whose guest code counts for ever. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class SandboxTest {
    private static final long CODE = 0x40_0000;
    private static final int COUNTER = 0x800, FLAGS = 0x202;

    /** {@code again: inc qword [CODE + COUNTER]; jmp again} */
    private static final byte[] LOOP = HexFormat.of().parseHex("48ff042500084000ebf6");

    /** A sandbox with one page of RAM, for the calling thread. */
    private static final class Guest implements AutoCloseable {
        final Arena arena = Arena.ofConfined();
        final Memfd ram = Memfd.create("queztl-ram", StubLayout.PAGE);
        final MemorySegment page = Mmap.shared(ram, StubLayout.PAGE, StubLayout.PAGE, arena);
        final Sandbox sandbox;
        final SandboxProcess process;
        final ProcessHandle host;

        Guest() {
            this(Watchdog.Limits.DEFAULT);
        }

        Guest(Watchdog.Limits limits) {
            sandbox = new Sandbox(ram.descriptor(), limits);
            List<ProcessHandle> before = children();
            process = sandbox.fork();
            host = childSince(before);
            page.copyFrom(MemorySegment.ofArray(LOOP));
            process.map(CODE, 0, HostAbi.READ | HostAbi.WRITE | HostAbi.EXECUTE);
            assertThat(process.carryOutOrders()).isTrue();
        }

        void start() {
            process.registers.startAt(CODE, FLAGS);
            process.start();
        }

        /** Starts stretches until one runs guest code, and does not wait for the end of that. */
        void startCounting() throws Exception {
            long before = count();
            while (true) {
                start();
                await().until(() -> count() != before || isBlocked());
                if (count() != before) {
                    return;
                }
                process.await();
            }
        }

        void runForEver() {
            while (true) {
                start();
                process.await();
            }
        }

        long count() {
            return page.get(JAVA_LONG, COUNTER);
        }

        /** Kicks the executor, and waits until it has taken the signal and reported again. */
        void kick() throws Exception {
            process.kick();
            await().until(this::isBlocked);
        }

        private boolean isBlocked() throws IOException {
            for (long thread : ProcessTree.threads(host.pid())) {
                String status =
                        Files.readString(
                                Path.of("/proc/" + host.pid() + "/task/" + thread + "/status"));
                if (!status.contains("State:\tS")
                        || !status.contains("SigPnd:\t0000000000000000")) {
                    return false;
                }
            }
            return true;
        }

        @Override
        public void close() {
            sandbox.close();
            arena.close();
            ram.close();
        }
    }

    @BeforeAll
    static void requireNativeMode() {
        String problem = SoftwareAccelerator.nativeModeProblem();
        Prerequisites.require(problem == null, "this host does not allow native mode: " + problem);
    }

    private static List<ProcessHandle> children() {
        return ProcessHandle.current().children().toList();
    }

    private static ProcessHandle childSince(List<ProcessHandle> before) {
        return children().stream().filter(each -> !before.contains(each)).findAny().orElseThrow();
    }

    /** The standby runner forks after it has used native mode. */
    @Test
    void start_leavesAllOfTheJvmsMemoryToLaterForks() throws Exception {
        try (Guest _ = new Guest()) {
            assertThat(Files.readAllLines(Path.of("/proc/self/smaps"), StandardCharsets.ISO_8859_1))
                    .filteredOn(line -> line.startsWith("VmFlags:"))
                    .isNotEmpty()
                    .noneMatch(flags -> flags.contains(" dc"));
        }
    }

    /** As when the vCPU's thread is preempted between its check of attention and its reply. */
    @Test
    void timeSliceThatEndsInTheMapper_harmsNothing() throws Exception {
        try (Guest guest = new Guest()) {
            long tenSlices = guest.sandbox.cpuNanos() + 200_000_000;
            while (guest.sandbox.cpuNanos() < tenSlices) {
                for (int page = 1; page <= 100; page++) {
                    guest.process.map(CODE + (long) page * StubLayout.PAGE, 0, HostAbi.READ);
                }
                assertThat(guest.process.carryOutOrders()).isTrue();
            }
            guest.startCounting();
            assertThat(guest.count()).isPositive();
        }
    }

    @Test
    void kickBeforeTheReply_endsTheStretchBeforeItsFirstInstruction() throws Exception {
        try (Guest guest = new Guest()) {
            guest.kick();
            guest.start();
            guest.process.await();
            assertThat(guest.count()).isZero();
            assertThat(guest.process.registers.signal()).isZero();
        }
    }

    @Test
    void forgedEndOfAPolledStretch_runsOnOnlyUntilTheExecutorMustBlock() throws Exception {
        try (Guest guest = new Guest()) {
            // mov eax, STOPPED; mov [TURN], eax; and then the loop
            guest.page
                    .asByteBuffer()
                    .order(ByteOrder.LITTLE_ENDIAN)
                    .put((byte) 0xB8)
                    .putInt(StubLayout.STOPPED)
                    .put((byte) 0xA3)
                    .putLong(StubLayout.SLOT + StubLayout.TURN)
                    .put(LOOP);
            while (guest.count() == 0) {
                guest.process.registers.startAt(CODE, FLAGS);
                guest.process.startPolled();
                await().until(() -> guest.process.hasPosted() || guest.isBlocked());
                guest.process.block();
            }
            long count = guest.count();
            await().until(guest::isBlocked);
            assertThat(guest.count()).isEqualTo(count);
        }
    }

    @Test
    void polledStretchesWithKicksAndPauses_eachRunAtMostOnce() throws Exception {
        try (Guest guest = new Guest()) {
            guest.page.copyFrom(
                    MemorySegment.ofArray(HexFormat.of().parseHex("48ff0425000840000f05")));
            Random random = new Random(1);
            long completed = 0;
            for (int n = 0; n < 3000; n++) {
                guest.process.registers.startAt(CODE, FLAGS);
                guest.process.startPolled();
                if (random.nextInt(8) == 0) {
                    guest.process.kick();
                }
                long end = System.nanoTime() + random.nextInt(100_000);
                while (!guest.process.hasPosted() && System.nanoTime() - end < 0) {
                    Thread.onSpinWait();
                }
                if (!guest.process.hasPosted()) {
                    guest.process.block();
                }
                long rip = guest.process.registers.rip();
                completed +=
                        guest.process.registers.signal() != 0 && rip > CODE && rip < CODE + COUNTER
                                ? 1
                                : 0;
                assertThat(guest.count()).isEqualTo(completed);
                if (random.nextInt(50) == 0) {
                    Thread.sleep(2);
                }
            }
            assertThat(completed).isPositive();
        }
    }

    @Test
    void noKick_stretchEndsByItself() throws Exception {
        try (Guest guest = new Guest()) {
            guest.startCounting();
            guest.process.await();
            assertThat(guest.process.registers.signal()).isEqualTo(HostAbi.SIGPROF);
        }
    }

    @Test
    void manyKicksAfterAStretch_keepItsRegistersAndTheProcess() throws Exception {
        try (Guest guest = new Guest()) {
            guest.startCounting();
            guest.process.await();
            for (int n = 0; n < 100; n++) {
                guest.kick();
            }
            assertThat(guest.process.registers.rip()).isBetween(CODE, CODE + LOOP.length);
            guest.startCounting();
        }
    }

    @Test
    void otherProcessEnds_stretchFinishesAndTheNextFails() throws Exception {
        try (Guest guest = new Guest()) {
            List<ProcessHandle> before = children();
            SandboxProcess _ = guest.sandbox.fork();
            ProcessHandle other = childSince(before);
            guest.startCounting();
            other.destroyForcibly();
            await().until(() -> !other.isAlive());
            guest.process.await();
            assertThat(guest.process.registers.rip()).isBetween(CODE, CODE + LOOP.length);
            assertThatThrownBy(guest::runForEver).isInstanceOf(SandboxException.class);
        }
    }

    @Test
    void waitBeyondItsLimit_failsAndKillsTheProcess() throws Exception {
        try (Guest guest = new Guest(new Watchdog.Limits(1_000_000, Integer.MAX_VALUE, 1, 0))) {
            assertThatThrownBy(guest::runForEver).isInstanceOf(SandboxException.class);
            await().until(() -> !guest.host.isAlive());
        }
    }
}
