package io.queztl.store.vm;

import io.queztl.api.spec.Restart;
import io.queztl.base.CommandException;
import java.io.IOException;

/**
 * How often a VM's restart policy has started it since a user last did.
 *
 * @param run the number of the last run that the policy started
 * @param count the number of consecutive runs that the policy started, that one included
 */
public record Restarts(long run, int count) {
    static final String FILE = "restarts.json";

    /** Whether a VM has ended and its restart policy is about to start it again. */
    public static boolean pending(StoredVm vm) {
        try {
            VmMetadata metadata = vm.metadata();
            VmRun last = metadata.restart().equals(Restart.NO) || vm.running() ? null : vm.run();
            Integer status = last == null ? null : last.status();
            return last != null
                    && status != null
                    && vm.isHere()
                    && metadata.restart().applies(status, !metadata.wanted(), last.failures());
        } catch (CommandException e) {
            return false; // it is damaged, or being deleted
        }
    }

    /**
     * Whether a VM has ended although its guest has not powered off, and no user has stopped it.
     */
    public static boolean wasInterrupted(StoredVm vm) {
        return vm.run() instanceof VmRun last && last.wasInterrupted() && vm.metadata().wanted();
    }

    /** Whether a VM that fails over is running, or is to be started again. */
    public static boolean isWanted(StoredVm vm) {
        // The run is read first: a stop clears 'wanted' before it ends the run.
        VmRun last = vm.run();
        VmMetadata metadata = vm.metadata();
        return last != null
                && metadata.wanted()
                && (last.status() == null
                        || last.wasInterrupted()
                        || metadata.restart().applies(last.status(), false, last.failures()));
    }

    /** The count for a VM's last run; 0 if a user has started that. */
    public static int count(StoredVm vm) {
        try {
            VmRun last = vm.run();
            Restarts stored = VmFile.read(vm.folder().resolve(FILE), Restarts.class);
            if (last != null && stored.run == last.number() + 1) {
                return stored.count - 1; // the next run is being started
            }
            return last != null && stored.run == last.number() ? stored.count : 0;
        } catch (IOException | CommandException e) {
            return 0; // it has never been restarted, or the host has lost power since
        }
    }

    /** Counts the run that the policy starts now; a full disk does not prevent the start. */
    public static void note(StoredVm vm, VmRun last) {
        try {
            VmFile.writeUnsynced(
                    vm.folder().resolve(FILE), new Restarts(last.number() + 1, count(vm) + 1));
        } catch (IOException e) {
            vm.warn(
                    Restarts.class,
                    "cannot count its restart",
                    e,
                    "it may be restarted more often than its policy allows; check"
                            + " the data folder's disk");
        }
    }
}
