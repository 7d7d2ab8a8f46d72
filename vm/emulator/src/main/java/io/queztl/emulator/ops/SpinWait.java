package io.queztl.emulator.ops;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.machinecode.Frame;
import java.util.concurrent.locks.LockSupport;

/**
 * PAUSE. A guest that spins waits for another vCPU or a device, which may be waiting for the host
 * CPU that the spinning vCPU keeps busy; or it waits for the time. So after some PAUSE instructions
 * with hardly anything between them the thread yields, and later sleeps for short times. Interrupts
 * and all else that is signalled to the vCPU end a sleep; what another vCPU just writes to memory
 * is seen {@value #SLEEP_MICROS} µs later at worst, and what the host's timers add.
 */
final class SpinWait {
    /** More instructions than this between two PAUSEs are progress. */
    private static final int PROGRESS = 64;

    /** PAUSEs before the first yield: some 20 µs. */
    private static final int SPINS = 512;

    /** PAUSEs before the first sleep. */
    private static final int YIELDS = SPINS + 2048;

    /** PAUSEs between two yields, and two sleeps. */
    private static final int STRIDE = 128;

    static final int SLEEP_MICROS = 50;

    /** A yield that takes longer has cost a whole time slice, which a sleep does not. */
    private static final long SLOW_YIELD_NANOS = 500_000;

    /** How long the vCPUs then sleep in place of yielding. */
    private static final long BUSY_NANOS = 200_000_000;

    private static volatile long hostBusyUntil = System.nanoTime();

    private SpinWait() {}

    static void pause(Cpu c) {
        long now = c.instructions;
        int count = c.mem.frame() instanceof Frame frame ? frame.takePauses() + 1 : 1;
        if (now - c.pausedAt > (long) PROGRESS * count) {
            c.pauses = 0;
        }
        c.pausedAt = now;
        c.pauses += count;
        int n = c.pauses;
        if (n < SPINS || n % STRIDE >= count) {
            Thread.onSpinWait();
        } else if (n < YIELDS && System.nanoTime() - hostBusyUntil > 0) {
            yieldCpu(c);
        } else {
            sleep(c);
        }
    }

    private static void yieldCpu(Cpu c) {
        // Another thread may now run for a whole time slice, which other vCPUs must not wait for.
        c.shared.exclusive.leave(c);
        long start = System.nanoTime();
        Thread.yield();
        long end = System.nanoTime();
        c.shared.exclusive.enter(c);
        if (end - start > SLOW_YIELD_NANOS) {
            hostBusyUntil = end + BUSY_NANOS;
        }
    }

    private static void sleep(Cpu c) {
        c.pauses = YIELDS;
        // Others must not have to wait for this one meanwhile.
        c.shared.exclusive.leave(c);
        try {
            if (c.attention == 0) {
                LockSupport.parkNanos(c, SLEEP_MICROS * 1000L);
            }
        } finally {
            c.shared.exclusive.enter(c);
        }
    }
}
