package io.queztl.vmm.builder;

import io.queztl.linux.HostFile;
import io.queztl.linux.LinuxException;
import io.queztl.machine.memory.RamFile;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;

/** Calls {@link RamFile#followUse} beside the vCPUs. The thread exists only while they work. */
final class HugePageThread {
    static final boolean ENABLED = !"off".equals(System.getProperty("queztl.hugePages"));

    private static final long IDLE_SECONDS = 1;

    /** A guest whose reports are further apart is nearly idle, and would gain nothing. */
    private static final long BUSY_NANOS = 200_000_000;

    private final RamFile ram;
    private final ReentrantLock lock;
    private final BooleanSupplier forbidden;
    private final Semaphore due = new Semaphore(0);
    private volatile long wokenAt = System.nanoTime();

    /** Stays set if the host has no huge pages. */
    private final AtomicBoolean started = new AtomicBoolean();

    /**
     * @param lock held by those who freeze or close the RAM
     * @param forbidden asked with that lock held
     */
    HugePageThread(RamFile ram, ReentrantLock lock, BooleanSupplier forbidden) {
        this.ram = ram;
        this.lock = lock;
        this.forbidden = forbidden;
    }

    /** Returns at once; the calling vCPU keeps the RAM from being closed. */
    void wake() {
        long now = System.nanoTime();
        long pause = now - wokenAt;
        wokenAt = now;
        if (pause > BUSY_NANOS) {
            return;
        }
        if (due.availablePermits() == 0) {
            due.release();
        }
        if (!started.getAndSet(true)) {
            try {
                start(ram.open());
            } catch (LinuxException e) {
                // Without a descriptor, the guest runs in small pages.
            }
        }
    }

    private void start(HostFile file) {
        try {
            Thread.ofPlatform().daemon().name("queztl-huge-pages").start(() -> run(file));
        } catch (OutOfMemoryError e) {
            file.close(); // The host allows no further thread.
        }
    }

    private void run(HostFile file) {
        try (file) {
            while (due.tryAcquire(IDLE_SECONDS, TimeUnit.SECONDS)) {
                if (!follow(file)) {
                    return;
                }
            }
            started.set(false);
        } catch (InterruptedException | LinuxException e) {
            // The guest runs as before, only slower.
        }
    }

    private boolean follow(HostFile file) {
        if (!lock.tryLock()) {
            return true;
        }
        try {
            return ram.followUse(file, () -> forbidden.getAsBoolean() || lock.hasQueuedThreads());
        } finally {
            lock.unlock();
        }
    }
}
