package io.queztl.runner;

import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.DebugLog;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.guests.stock.StockGuest;
import io.queztl.runner.cpu.HostKvm;
import io.queztl.runner.migration.IncomingMigration;
import io.queztl.store.pool.PoolKey;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.VmException;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.function.BooleanSupplier;

/**
 * Runs the code of TLS, devices and the software CPU before a migrating guest arrives, so that the
 * JVM has loaded and compiled it. For the runner's main thread.
 */
final class TargetWarmUp {
    /** Each run of the stock guest shortens the first pauses of the real one, less and less. */
    private static final int REHEARSALS = 3;

    /** No rehearsal begins after a migration has waited this long. */
    private static final Duration BRIEF = Duration.ofMillis(500);

    /** A rehearsal is stopped after a migration has waited this long for it, as for a cold boot. */
    private static final Duration LIMIT = Duration.ofMillis(600);

    private static final int POLL_MILLIS = 20;

    private static int rehearsed;
    private static volatile boolean stopped;

    private TargetWarmUp() {}

    /** Warms up a standby runner, until that is done or its launch request has arrived. */
    static void untilInput(Home home, InputStream request) {
        IncomingMigration.warmUp();
        while (!hasInput(request)
                && rehearse(home, AcceleratorChoice.AUTO, () -> hasInput(request))) {
            rehearsed++;
        }
    }

    private static boolean hasInput(InputStream request) {
        try {
            return request.available() > 0;
        } catch (IOException e) {
            return true; // reading it reports the error
        }
    }

    /** Warms up a runner whose source is waiting. */
    static void briefly(Home home, VmSpec vm) {
        long end = System.nanoTime() + BRIEF.toNanos();
        while (System.nanoTime() - end < 0 && rehearse(home, vm.accelerator(), () -> true)) {
            rehearsed++;
        }
    }

    /**
     * Runs the stock guest once, unless that is of no use or needs a download.
     *
     * @param awaited whether a migration is waiting
     */
    private static boolean rehearse(
            Home home, AcceleratorChoice accelerator, BooleanSupplier awaited) {
        CacheFolder cache = CacheFolder.of(home);
        if (rehearsed == REHEARSALS
                || stopped
                || accelerator != AcceleratorChoice.SOFTWARE && HostKvm.trouble(cache).isEmpty()
                || StockGuest.identity(cache, StockGuest.Flavour.CLOUD) == null) {
            return false;
        }
        try {
            new VmRunner(home, PoolKey.anyVm(), HostIo.NONE, RunListener.NONE)
                    .rehearsal()
                    .onBuilt(vm ->
                            Thread.ofPlatform()
                                    .daemon()
                                    .name("queztl-migration")
                                    .start(() -> stopIfLate(vm, awaited)))
                    .run(ending -> ExitStatus.OK);
            return true;
        } catch (IOException | CommandException | VmException e) {
            DebugLog.ended(TargetWarmUp.class, "the warm-up for a migration", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return false;
    }

    private static void stopIfLate(VirtualMachine vm, BooleanSupplier awaited) {
        try {
            long since = System.nanoTime();
            while (!vm.ended()) {
                if (!awaited.getAsBoolean()) {
                    since = System.nanoTime();
                } else if (System.nanoTime() - since > LIMIT.toNanos()) {
                    stopped = true;
                    vm.stop();
                    return;
                }
                Thread.sleep(POLL_MILLIS);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
