package io.queztl.runner.console;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.queztl.api.spec.SignalName;
import io.queztl.base.process.HostIo;
import io.queztl.linux.LinuxException;
import io.queztl.linux.Log;
import io.queztl.linux.Terminal;
import io.queztl.machine.time.Clock;
import io.queztl.vmm.builder.VirtualMachine;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Sends requests to Queztl's own init, as lines on the guest's second serial port: to stop, to set
 * the clock after the VM was paused or the host slept, to reseed, and to resize the serial console.
 * Other guests never report that they listen, and are sent nothing.
 */
public final class InitChannel {
    private static final long CHECK_MILLIS = 10_000;
    private static final long TOLERANCE_NANOS = 50_000_000;

    private static final long WINDOW_MILLIS = 250;
    private static final int SEED_BYTES = 32;

    private final VirtualMachine machine;
    private final StatusPort port;
    private final boolean restored;
    private final GuestEndpoints endpoints;
    private final CompletableFuture<Void> handedOff;

    /** The {@link #offset} at which the guest's date was right. */
    private volatile long known;

    /**
     * Creates the channel.
     *
     * @param port receives the other direction
     * @param restored whether the guest's clock still shows the time of its snapshot
     * @param handedOff completes when the guest has received its command or settings
     */
    public InitChannel(
            VirtualMachine machine,
            StatusPort port,
            boolean restored,
            GuestEndpoints endpoints,
            CompletableFuture<Void> handedOff) {
        this.endpoints = endpoints;
        this.handedOff = handedOff;
        this.machine = machine;
        this.port = port;
        this.restored = restored;
    }

    /** The requests that concern a container's interfaces. */
    public GuestEndpoints endpoints() {
        return endpoints;
    }

    /**
     * Asks the guest to stop, once it listens.
     *
     * @param signal for its command, a name that {@link SignalName} accepts; null for the default
     */
    public void stop(@Nullable String signal) {
        String request =
                signal == null ? "stop" : "stop " + SignalName.number(signal).orElseThrow();
        port.whenListening(() -> handedOff.thenRun(() -> send(request)));
    }

    /** Gives a restored guest random numbers of its own, even if its agent does not run. */
    public void reseed() {
        byte[] seed = new byte[SEED_BYTES];
        new SecureRandom().nextBytes(seed);
        port.whenListening(() -> send("seed " + HexFormat.of().formatHex(seed)));
    }

    /** Has a container check what memory it needs, and may take. */
    public void checkMemory() {
        if (isListening() && !machine.paused()) {
            send("memory");
        }
    }

    /** Whether the guest has received its command or settings, and listens. */
    public boolean isListening() {
        return port.isListening() && handedOff.isDone();
    }

    /** Sets the size of the serial console; returns false if the guest is not ready for that. */
    public boolean resize(Terminal.Size size) {
        boolean ready = isListening() && !machine.paused();
        if (ready) {
            send("size " + size.rows() + " " + size.columns());
        }
        return ready;
    }

    /**
     * Gives the serial console the size of a terminal, until the VM ends. It polls, because a pool
     * worker does not receive the terminal's signals.
     */
    public void followWindow(HostIo io) {
        Thread.ofPlatform().daemon().name("queztl-window").start(() -> watchWindow(io));
    }

    private void watchWindow(HostIo io) {
        try {
            Terminal.Size sent = null;
            // A short command has ended by then, and is not slowed down.
            Thread.sleep(2 * WINDOW_MILLIS);
            while (!machine.ended()) {
                if (io.size() instanceof Terminal.Size size && !size.equals(sent) && resize(size)) {
                    sent = size;
                }
                Thread.sleep(WINDOW_MILLIS);
            }
        } catch (LinuxException e) {
            Log.debug(InitChannel.class, "the terminal", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void send(String request) {
        machine.second().receive((request + "\n").getBytes(US_ASCII));
    }

    /** Keeps the guest's clock in step with the host's, until the VM ends. */
    public void startClockSync() {
        startClockSync(restored ? 0 : offset(machine.clock()));
    }

    /** Returns the argument of {@link #startClockSync(long)} for the target of a migration. */
    public long clockOffset() {
        return known;
    }

    /** Like {@link #startClockSync()}, for a guest that has migrated into this process. */
    public void startClockSync(long clockOffset) {
        known = clockOffset;
        Thread.ofPlatform().daemon().name("queztl-clock").start(this::watch);
    }

    /** Checks the guest's clock now. */
    public synchronized void syncClock() {
        notifyAll();
    }

    private void watch() {
        Clock clock = machine.clock();
        try {
            while (restored && clock.paused() && !machine.ended()) {
                Thread.sleep(1); // the VM is about to start
            }
            for (boolean first = restored; !machine.ended(); first = false) {
                synchronized (this) {
                    wait(first ? 1 : CHECK_MILLIS);
                }
                long now = offset(clock);
                if (Math.abs(now - known) > TOLERANCE_NANOS && !clock.paused()) {
                    // The guest's date command sets whole seconds.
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

    /** Returns how far wall-clock time is ahead of the VM's time. */
    private static long offset(Clock clock) {
        while (true) {
            long before = clock.nanos();
            long wall = clock.wallNanos();
            // On a busy host the thread may have been preempted between the readings.
            if (clock.nanos() - before < TOLERANCE_NANOS / 10) {
                return wall - before;
            }
        }
    }
}
