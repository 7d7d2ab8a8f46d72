package io.queztl.store.vm;

import io.queztl.base.CommandException;

/**
 * Tells the end of a VM's run from its migration to another node, for one caller that polls. After
 * a migration the folder is deleted, as after a removal, so the watch remembers what it has seen.
 */
public final class RunWatch {
    private final StoredVm vm;
    private boolean seenRunning;
    private Place.State state = Place.State.HERE;

    /** Starts to watch a VM. */
    public RunWatch(StoredVm vm) {
        this.vm = vm;
    }

    /** Returns whether the run continues on this node, or may yet continue on another. */
    public boolean running() {
        boolean running = vm.running();
        Place.State now = vm.place().state();
        if (vm.exists()) {
            state = now;
        } else if (state == Place.State.LEAVING) {
            state = Place.State.LEFT;
        }
        seenRunning |= running;
        return running || seenRunning && state == Place.State.LEAVING;
    }

    /**
     * Refuses a VM that had left this node at the last call of {@link #running}.
     *
     * @throws CommandException {@link StoredVm#migrated}
     */
    public void requireNotLeft() {
        if (state == Place.State.LEFT) {
            throw vm.migrated();
        }
    }
}
