package io.queztl.runner.lease;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.linux.BootClock;
import io.queztl.linux.Log;
import io.queztl.store.cluster.Lease;
import io.queztl.store.cluster.LeaseCheck;
import io.queztl.store.cluster.LeaseFile;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.vm.Place;
import io.queztl.store.vm.StoredVm;
import io.queztl.vmm.builder.Permit;
import io.queztl.vmm.builder.VirtualMachine;
import java.io.IOException;
import java.io.PrintStream;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;

/**
 * Fences the VM of this process by its node's {@link Lease}. The daemon cannot do that, because it
 * may be what has failed.
 *
 * <pre>
 *   running ──the lease runs out──▶ paused ──renewed──▶ running
 *      └──────── the VM has failed over ──┴──▶ the process ends, and writes nothing more
 * </pre>
 *
 * <p>One thread ends the process and another pauses the VM, since a pause may have to wait for a
 * vCPU that is waiting for the lease.
 */
public final class LeaseWatch implements Permit {
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final long START_POLL_MILLIS = 20;

    /** Enough for a daemon to start and for an election. */
    private static final long START_NANOS = TimeUnit.SECONDS.toNanos(30);

    private static final long QUIET_NANOS = TimeUnit.SECONDS.toNanos(3);

    /** As if killed, which is also what the VM's folder then shows. */
    private static final int STATUS = 137;

    private final StoredVm stored;
    private final LeaseCheck check;
    private final VirtualMachine machine;
    private final PrintStream log;

    /**
     * A VM that gets {@code --ha} while it runs is in no lease at first, although it has not been
     * taken.
     */
    private volatile boolean awaitsFirst;

    private volatile boolean cancelled;

    private LeaseWatch(StoredVm stored, LeaseCheck check, VirtualMachine machine, PrintStream log) {
        this.stored = stored;
        this.check = check;
        this.machine = machine;
        this.log = log;
    }

    /**
     * Waits for the lease of a VM that this process has locked, before any of its disks is opened.
     *
     * @throws CommandException if the node gets none for it
     */
    public static LeaseCheck acquire(Home home, StoredVm vm, Consumer<String> progress)
            throws IOException, InterruptedException {
        if (!MemberFile.exists(home)) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cannot start VM '%1$s': it has --ha, and this node is in no cluster; if it runs nowhere else, run 'queztl update --ha=off %1$s'."
                            .formatted(vm.title()));
        }
        LeaseFile file = LeaseFile.of(home);
        long epoch = vm.place().epoch();
        LeaseCheck check = new LeaseCheck(vm.id(), epoch, BootClock::nanos, file::read);
        long begun = BootClock.nanos();
        boolean announced = false;
        while (!check.holds()) {
            long now = BootClock.nanos();
            if (file.read() instanceof Lease lease
                    && lease.askedNanos() > begun
                    && lease.judge(vm.id(), epoch, lease.askedNanos()) != Lease.Verdict.VALID) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "cannot start VM '%1$s': the cluster has taken it from this node; see 'queztl inspect %1$s'."
                                .formatted(vm.title()));
            }
            if (now - begun > START_NANOS) {
                throw new CommandException(
                        ErrorCode.UNAVAILABLE,
                        "cannot start VM '%s': it has --ha, and this node gets no lease from the cluster's leader; see 'queztl cluster status'."
                                .formatted(vm.title()));
            }
            if (!announced && now - begun > QUIET_NANOS) {
                announced = true;
                progress.accept("waiting for a lease from the cluster's leader");
            }
            Thread.sleep(START_POLL_MILLIS);
        }
        return check;
    }

    /** Fences a machine that has not started yet, until it has ended. */
    public static void start(
            StoredVm stored, LeaseCheck check, VirtualMachine machine, PrintStream log) {
        new LeaseWatch(stored, check, machine, log).begin();
    }

    /** Fences a running machine, which is paused until its node's lease covers it. */
    public static LeaseWatch startLate(
            Home home, StoredVm stored, VirtualMachine machine, PrintStream log)
            throws IOException {
        LeaseCheck check =
                new LeaseCheck(
                        stored.id(),
                        stored.place().epoch(),
                        BootClock::nanos,
                        LeaseFile.of(home)::read);
        LeaseWatch watch = new LeaseWatch(stored, check, machine, log);
        watch.awaitsFirst = true;
        watch.begin();
        return watch;
    }

    /** Undoes {@link #startLate}; returns false if the machine has had its lease. */
    public boolean cancel() {
        cancelled = awaitsFirst;
        return cancelled;
    }

    private void begin() {
        machine.permit(this);
        Thread.ofPlatform().daemon().name("queztl-lease").start(this::endIfTaken);
        Thread.ofPlatform().daemon().name("queztl-lease-pause").start(this::pauseWhileExpired);
    }

    @Override
    public boolean holds() {
        return cancelled || check.holds();
    }

    @Override
    public boolean await() {
        while (!holds()) {
            if (machine.ended()) {
                // The source of a migration still has to close the disks that it has copied.
                return stored.place().state() == Place.State.LEFT;
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
        return true;
    }

    private void endIfTaken() {
        while (!machine.ended() && !cancelled) {
            if (check.holds()) {
                awaitsFirst = false;
            } else if (!awaitsFirst && isTaken()) {
                log.println(
                        "queztl: the cluster has taken the VM from this process, which ends without writing to its disks.");
                Runtime.getRuntime().halt(STATUS);
            }
            LockSupport.parkNanos(2 * POLL_NANOS);
        }
    }

    private boolean isTaken() {
        Lease.Verdict verdict = check.refresh();
        return verdict.ends(stored.place().state());
    }

    private void pauseWhileExpired() {
        try {
            while (!machine.ended() && !cancelled) {
                if (!holds()) {
                    pause();
                }
                LockSupport.parkNanos(POLL_NANOS);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void pause() throws InterruptedException {
        try (VirtualMachine.Hold _ = machine.hold()) {
            // A migrating VM's log has moved, and its lease ends as a matter of course.
            boolean announced = stored.isHere() && !awaitsFirst;
            if (announced) {
                String message = "the VM is paused, because its node's lease has run out.";
                log.println("queztl: " + message);
                Log.recordPrinted(message);
            }
            if (await() && announced && !machine.ended()) {
                log.println("queztl: the lease has been renewed, and the VM resumes.");
            }
        }
    }
}
