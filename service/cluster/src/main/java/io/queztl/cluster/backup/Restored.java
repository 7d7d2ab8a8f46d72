package io.queztl.cluster.backup;

/**
 * A VM that a restore has created.
 *
 * @param copy see {@link Copies}
 */
record Restored(String name, String id, Chosen backup, boolean copy) {
    /** Returns a label that its original had; empty if it had none. */
    String label(String key) {
        return backup.vm().metadata().labels().getOrDefault(key, "");
    }

    boolean wasRunning() {
        return !backup.manifest().state().equals(VmBackup.STOPPED);
    }

    /** Returns whether its original had ended without a request to stop. */
    boolean hadFinished() {
        return !wasRunning() && backup.vm().metadata().wanted();
    }
}
