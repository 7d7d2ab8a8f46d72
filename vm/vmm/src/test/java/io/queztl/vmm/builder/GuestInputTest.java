package io.queztl.vmm.builder;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.devices.share.InputGate;
import io.queztl.machine.time.VmClock;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class GuestInputTest {
    private final VmClock clock = new VmClock();
    private final InputGate gate = new InputGate(clock);
    private final AtomicBoolean ended = new AtomicBoolean();
    private final AtomicBoolean refreshed = new AtomicBoolean();
    private final GuestInput input = new GuestInput(gate, clock, ended::get, List.of(), List.of());

    /** Returns the thread of a device whose input has failed to pass several times. */
    private Thread inputToPausedGuest() {
        AtomicInteger attempts = new AtomicInteger();
        gate.addCheck(attempts::incrementAndGet);
        gate.addRefresh((_, _) -> refreshed.get());
        clock.pause();
        Thread device = Thread.ofPlatform().daemon().start(input::pass);
        await("further attempts").until(() -> attempts.get() > 3 || !device.isAlive());
        assertThat(device.isAlive()).isTrue();
        return device;
    }

    @Test
    void waitingInput_outlastsAPause_untilTheRefresh() {
        Thread device = inputToPausedGuest();
        clock.resume();
        refreshed.set(true);
        await("the input").until(() -> !device.isAlive());
    }

    @Test
    void endOfAPausedVm_endsTheWait() {
        Thread device = inputToPausedGuest();
        ended.set(true);
        await("the device's thread").until(() -> !device.isAlive());
    }

    @Test
    void hold_outlastsAPause() {
        clock.pause();
        gate.hold(1);
        assertThat(gate.pass()).isFalse();
        assertThat(gate.isOpen()).isFalse();
        clock.resume();
        assertThat(gate.pass()).isTrue();
    }
}
