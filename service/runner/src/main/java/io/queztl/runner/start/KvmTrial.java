package io.queztl.runner.start;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.Home;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.boot.GuestKernel;
import io.queztl.runner.cpu.AcceleratorPolicy;
import io.queztl.runner.cpu.HostKvm;
import io.queztl.vmm.builder.Outcome;
import java.io.PrintStream;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Watches a guest's boot under a KVM that the user has not asked for. Nothing is attached to the VM
 * until its init runs, so a guest that fails before that can start again on the software CPU.
 */
public final class KvmTrial {
    /** After this time a boot that may rightly be slow is no longer watched. */
    private static final Duration LIMIT = Duration.ofSeconds(20);

    /**
     * How much longer a guest that waits for nothing outside may take, before it counts as hung.
     */
    private static final Duration HANG = Duration.ofSeconds(100);

    private static final int POLL_MILLIS = 2, SLOW_POLL_MILLIS = 100;

    private KvmTrial() {}

    /** The guest has failed under KVM before its init. The message is a clause. */
    public static final class Failure extends RuntimeException {
        private static final long serialVersionUID = 1;

        private Failure(String reason) {
            super("the guest failed under KVM before its init (%s)".formatted(reason));
        }

        /** Tells the user, and returns what makes the next attempt take the software CPU. */
        public AcceleratorPolicy.History report(PrintStream err) {
            err.println("queztl: %s; starting it on the software CPU.".formatted(getMessage()));
            return new AcceleratorPolicy.History(null, getMessage());
        }

        /**
         * Keeps later VMs from KVM, once the guest of the second attempt has shown that KVM was the
         * cause.
         */
        public void remember(Home home, VmSpec spec, BuiltVm second) {
            Guest.Linux linux = GuestKernel.linux(spec.guest());
            if (linux != null
                    && linux.append() == null
                    && GuestKernel.custom(home, linux) == null) {
                second.status()
                        .whenListening(() ->
                                HostKvm.of(home)
                                        .distrust(
                                                "an earlier guest failed under KVM before its init"));
            }
        }
    }

    /** Whether the boot of a VM is watched. Only Queztl's own init reports that it runs. */
    public static boolean applies(BuiltVm built, VmSpec spec) {
        if (!isAutomaticKvm(built)
                || built.phase() != BuiltVm.Phase.TO_START
                || spec.inspection().gdb() != null) {
            return false;
        }
        Guest.Linux linux = GuestKernel.linux(spec.guest());
        boolean ownInit =
                spec.guest() instanceof Guest.Stock
                        || spec.guest() instanceof Guest.Image image && !image.init();
        return built.handoff() != null
                || ownInit && linux != null && !String.valueOf(linux.append()).contains("init=");
    }

    private static boolean isAutomaticKvm(BuiltVm built) {
        return built.accelerator().isKvm() && built.accelerator().isAutomatic();
    }

    /**
     * Waits until the init of a started guest runs, or the VM has ended.
     *
     * @throws Failure if the guest has failed, or hangs, before its init
     */
    public static void await(BuiltVm built, VmSpec spec) throws InterruptedException {
        long start = System.nanoTime();
        while (!hasInit(built)
                && !built.vm().ended()
                && System.nanoTime() - start < LIMIT.toNanos()) {
            Thread.sleep(POLL_MILLIS);
        }
        // Sleeps are counted, so that a stopped or starved process does not blame KVM.
        for (long slept = 0;
                !hasInit(built) && !built.vm().ended() && bootsUnhindered(built, spec);
                slept += SLOW_POLL_MILLIS) {
            if (slept >= HANG.toMillis()) {
                throw new Failure("it hung for %d s".formatted(LIMIT.plus(HANG).toSeconds()));
            }
            Thread.sleep(SLOW_POLL_MILLIS);
        }
        if (built.vm().ended() && failure(built) instanceof Failure failure) {
            throw failure;
        }
    }

    /** Whether the guest reports before it uses a disk or a network, and no option slows it. */
    private static boolean bootsUnhindered(BuiltVm built, VmSpec spec) {
        return built.handoff() != null
                && (spec.guest() instanceof Guest.Stock || spec.guest() instanceof Guest.Image)
                && GuestKernel.linux(spec.guest()) instanceof Guest.Linux linux
                && linux.append() == null
                && !spec.limits().limitsCpu();
    }

    /** Returns the failure of a VM that has ended; null if a second attempt is not due. */
    static @Nullable Failure failure(BuiltVm built) throws InterruptedException {
        String reason = crash(built.vm().awaitExit());
        built.vm().flush();
        return reason != null && isAutomaticKvm(built) && !hasInit(built)
                ? new Failure(reason)
                : null;
    }

    /** Describes an end for which the accelerator may be to blame; null for any other. */
    public static @Nullable String crash(Outcome outcome) {
        return switch (outcome) {
            case Outcome.Failed failed -> failed.reason();
            case Outcome.Crashed crashed -> crashed.reason();
            case Outcome.Panicked _, Outcome.Reset _ -> "its kernel panicked";
            default -> null;
        };
    }

    private static boolean hasInit(BuiltVm built) {
        return built.status().isListening()
                || built.status().isWaiting()
                || built.agent() instanceof GuestAgent agent && agent.hasConnected();
    }
}
