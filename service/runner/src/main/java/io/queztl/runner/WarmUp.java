package io.queztl.runner;

import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.IdleCpu;
import io.queztl.guests.stock.StockGuest;
import io.queztl.linux.Log;
import io.queztl.runner.cpu.AcceleratorPolicy;
import io.queztl.runner.cpu.HostKvm;
import io.queztl.runner.start.BootAhead;
import io.queztl.store.pool.PoolKey;
import io.queztl.vmm.config.VmException;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.function.BooleanSupplier;

/**
 * Runs the code of devices and the software CPU before a guest starts or arrives, so that the JVM
 * has loaded and compiled it. For the runner's main thread.
 */
final class WarmUp {
    /** Each run of the stock guest shortens the first pauses of the real one, less and less. */
    private static final int REHEARSALS = 3;

    private static final Duration BRIEF = Duration.ofMillis(500);

    /** On a host that stays busy, rehearsals would only take time from the user's guests. */
    private static final Duration BUSY_LIMIT = Duration.ofSeconds(5);

    private static int rehearsed;

    private WarmUp() {}

    /** Warms up a standby runner, until that is done or its launch request has arrived. */
    static void untilInput(Home home, InputStream request) {
        until(home, () -> hasArrived(request));
    }

    /** Like {@link #untilInput}, unless the stock guest would have to boot. */
    static void ifCached(Home home, BooleanSupplier over) {
        try {
            if (BootAhead.isCached(home, stockGuest())) {
                until(home, over);
            }
        } catch (IOException | CommandException | VmException e) {
            Log.debug(WarmUp.class, "the search for the stock guest", e);
        }
    }

    private static void until(Home home, BooleanSupplier over) {
        while (rehearsed < REHEARSALS
                && IdleCpu.await(BUSY_LIMIT, over)
                && rehearse(home, AcceleratorChoice.AUTO, over)) {
            rehearsed++;
        }
    }

    private static boolean hasArrived(InputStream request) {
        try {
            return request.available() != 0;
        } catch (IOException e) {
            return true; // Reading it reports the error.
        }
    }

    private static VmSpec stockGuest() {
        return PoolKey.anyVm().restoredUnder(AcceleratorChoice.SOFTWARE);
    }

    /** Warms up a runner whose source is waiting. */
    static void briefly(Home home, VmSpec vm) {
        long end = System.nanoTime() + BRIEF.toNanos();
        while (System.nanoTime() - end < 0 && rehearse(home, vm.accelerator(), () -> false)) {
            rehearsed++;
        }
    }

    /** Whether a VM that does not choose its accelerator may get KVM. */
    static boolean mayUseKvm(Home home) {
        return mayUseKvm(home, AcceleratorChoice.AUTO);
    }

    private static boolean mayUseKvm(Home home, AcceleratorChoice choice) {
        return choice != AcceleratorChoice.SOFTWARE
                && !"software".equals(home.environment().get(AcceleratorPolicy.VARIABLE))
                && HostKvm.of(home).trouble() == null;
    }

    /** Runs the stock guest once, unless that is of no use or needs a download. */
    private static boolean rehearse(
            Home home, AcceleratorChoice accelerator, BooleanSupplier over) {
        CacheFolder cache = CacheFolder.of(home);
        if (rehearsed == REHEARSALS
                || over.getAsBoolean()
                || mayUseKvm(home, accelerator)
                || StockGuest.identity(cache, StockGuest.Flavour.CLOUD) == null) {
            return false;
        }
        try {
            new VmRunner(home, stockGuest(), HostIo.NONE, RunListener.NONE)
                    .rehearsal(over)
                    .run(ending -> ExitStatus.OK);
            return true;
        } catch (IOException | CommandException | VmException e) {
            Log.debug(WarmUp.class, "the warm-up of a runner", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return false;
    }
}
