package io.queztl.kvm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.linux.DeviceFile;
import io.queztl.machine.cpu.TimeStampCounter;
import io.queztl.machine.time.TimerThread;
import io.queztl.machine.time.VmClock;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** A guest's clocks under KVM, while the host's runs at another rate. */
class GuestTimeTest {
    private static final int PAGE = 0x7000, NANOS = 0x7100, TICKS = 0x7108, STEPS_BACK = 0x7110;

    /**
     * Enables kvm-clock. Then reads it and the TSC for ever, stores both, and counts their steps
     * back.
     */
    private static final String WATCH =
            "b9014d564bb80170000031d20f30bb007000008b330faee80f3148c1e2204809d04889c7482b43088a4b1c84c9780548d3e0eb05f6d948d3e88b531848f7e2480facd020480343103b3375c7483b830001000083931001000000483bbb0801000083931401000000488983000100004889bb08010000eb9b";

    @BeforeAll
    static void hostHasKvm() {
        KvmAcceleratorTest.hostHasKvm();
    }

    @Test
    void hundredPauses_setNoClockBack() throws Exception {
        VmClock clock = new VmClock();
        clock.standAt(0);
        KvmAccelerator kvm = new KvmAccelerator(KvmAcceleratorTest.portable(), null);
        try (TimerThread timers = new TimerThread(clock);
                ProbeGuest guest =
                        new ProbeGuest(
                                kvm,
                                kvm.cpuModel("max"),
                                1,
                                timers,
                                Duration.ofMinutes(1),
                                System.err::println)) {
            guest.write(ProbeGuest.CODE, WATCH);
            clock.resume();
            guest.start(ProbeGuest.CODE);
            guest.await(() -> guest.memory.read32(PAGE) != 0);
            guest.stop();
            for (int pause = 0; pause < 100; pause++) {
                run(guest, pause % 25 == 0 ? 500 : 10);
                clock.pause();
                // A restored guest continues from these two.
                assertThat(clock.nanos()).isGreaterThanOrEqualTo(guest.memory.read64(NANOS));
                assertThat(guest.first().state().tsc().value())
                        .isGreaterThanOrEqualTo(guest.memory.read64(TICKS));
                clock.resume();
            }
            run(guest, 10);
            assertThat(guest.memory.read64(STEPS_BACK)).isZero();
            assertThat(guest.memory.read64(NANOS)).isGreaterThan(1_000_000_000);
        }
    }

    private static void run(ProbeGuest guest, int millis) throws InterruptedException {
        long before = guest.memory.read64(TICKS);
        Thread thread = Thread.ofPlatform().daemon().start(() -> guest.first().run());
        await("a tick")
                .pollDelay(Duration.ofMillis(millis))
                .until(() -> !thread.isAlive() || guest.memory.read64(TICKS) != before);
        guest.first().kick();
        thread.join();
    }

    /** As on Linux 5.15. */
    @Test
    void withoutOffsets_youngCounterIsRestored_andReadsTheSameWhilePaused() {
        try (DeviceFile kvm = DeviceFile.open("/dev/kvm");
                DeviceFile vm = Request.CREATE_VM.make(kvm, 0);
                DeviceFile vcpu = Request.CREATE_VCPU.make(vm, 0)) {
            VmClock clock = new VmClock();
            clock.standAt(0);
            GuestTime time = new GuestTime(vm, List.of(vcpu), clock, false);
            TimeStampCounter saved = new TimeStampCounter(time.hertz() * 9 / 10, 0, time.hertz());
            time.counter(vcpu, saved);
            assertThat(ModelSpecific.read(vcpu, ModelSpecific.TSC))
                    .isBetween(saved.value(), 600 * time.hertz());
            assertThat(time.counter(vcpu)).isEqualTo(saved);
        }
    }
}
