package io.queztl.runner.cpu;

import io.queztl.machine.memory.RamFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Ends an elastic guest that defies its memory limit. Its own kernel enforces that limit, but the
 * machine has more RAM, which root in the guest could use.
 */
public final class MemoryGuard {
    private static final long CHECK_SECONDS = 2;

    /** For what this process needs beside its heap, and for pages that a snapshot holds twice. */
    private static final long SLACK_BYTES = 1L << 30;

    private MemoryGuard() {}

    /**
     * Starts a thread that watches until it is interrupted.
     *
     * @param limit the guest's present limit; 0 for none
     * @param end runs once if the guest has far more than it ever was allowed
     */
    public static Thread watch(RamFile ram, LongSupplier limit, Runnable end) {
        return Thread.ofPlatform()
                .daemon()
                .name("queztl-memory-limit")
                .start(() -> {
                    try {
                        awaitExcess(ram, limit);
                        end.run();
                    } catch (InterruptedException e) {
                        Thread.currentThread().interrupt();
                    }
                });
    }

    private static void awaitExcess(RamFile ram, LongSupplier limit) throws InterruptedException {
        for (long allowed = 0; ; ) {
            TimeUnit.SECONDS.sleep(CHECK_SECONDS);
            long now = limit.getAsLong();
            if (now > 0) {
                // A guest whose limit was lowered cannot give back all of its pages.
                allowed = Math.max(now, allowed == 0 ? ram.dataBytes(0) + privateBytes() : allowed);
                if (ram.dataBytes(allowed) + privateBytes() > 2 * allowed + SLACK_BYTES) {
                    return;
                }
            }
        }
    }

    /** What a restored guest writes is anonymous memory of this process. */
    private static long privateBytes() {
        try {
            String[] pages = Files.readString(Path.of("/proc/self/statm")).split(" ", -1);
            long anonymous = Long.parseLong(pages[1]) - Long.parseLong(pages[2]) << 12;
            return Math.max(anonymous - Runtime.getRuntime().totalMemory(), 0);
        } catch (IOException e) {
            return 0;
        }
    }
}
