package io.queztl.runner.console;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.queztl.api.spec.SignalName;
import io.queztl.machine.time.Clock;
import io.queztl.vmm.builder.VirtualMachine;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Tells the inits of our guests what they cannot know, in lines on their second serial port: that
 * the VM is to end, and the time, when it has passed without the guest because the VM was paused or
 * the host slept. A guest of another kind never says that it listens, and is told nothing.
 */
public final class InitChannel {
    private static final long LOOK_MILLIS = 10_000;
    private static final long TOLERANCE_NANOS = 50_000_000;

    private final VirtualMachine machine;
    private final StatusPort port;
    private final boolean restored;
    private final CompletableFuture<Void> handedOff;

    /**
     * @param port hears the other direction
     * @param restored the guest's clock stands where it was saved
     * @param handedOff done when the guest has been told what it is for
     */
    public InitChannel(
            VirtualMachine machine,
            StatusPort port,
            boolean restored,
            CompletableFuture<Void> handedOff) {
        this.handedOff = handedOff;
        this.machine = machine;
        this.port = port;
        this.restored = restored;
    }

    /**
     * Asks the guest to end, once it listens.
     *
     * @param signal for its command, as {@link SignalName} knows it; null for the guest's own
     */
    public void stop(@Nullable String signal) {
        String order = signal == null ? "stop" : "stop " + SignalName.number(signal).orElseThrow();
        port.whenListening(() -> handedOff.thenRun(() -> send(order)));
    }

    private void send(String order) {
        machine.second().receive((order + "\n").getBytes(US_ASCII));
    }

    /** Starts to look after the guest's clock, until the VM has ended. */
    public void startClockSync() {
        Thread.ofPlatform().daemon().name("queztl-clock").start(this::watch);
    }

    /** Has the guest's clock looked at now. */
    public synchronized void syncClock() {
        notifyAll();
    }

    private void watch() {
        Clock clock = machine.clock();
        try {
            long known = restored ? 0 : offset(clock);
            while (restored && clock.paused() && !machine.ended()) {
                Thread.sleep(1); // it starts within a moment
            }
            for (boolean first = restored; !machine.ended(); first = false) {
                synchronized (this) {
                    wait(first ? 1 : LOOK_MILLIS);
                }
                long now = offset(clock);
                if (Math.abs(now - known) > TOLERANCE_NANOS && !clock.paused()) {
                    // The guest's date sets whole seconds.
                    long second = TimeUnit.NANOSECONDS.toSeconds(clock.wallNanos()) + 1;
                    long left = TimeUnit.SECONDS.toNanos(second) - clock.wallNanos();
                    TimeUnit.NANOSECONDS.sleep(left);
                    if (port.isListening()) {
                        send("time " + second);
                    }
                    known = now;
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** How far the world's time is ahead of the VM's. */
    private static long offset(Clock clock) {
        while (true) {
            long before = clock.nanos();
            long wall = clock.wallNanos();
            // On a busy host the thread may have waited in between.
            if (clock.nanos() - before < TOLERANCE_NANOS / 10) {
                return wall - before;
            }
        }
    }
}
