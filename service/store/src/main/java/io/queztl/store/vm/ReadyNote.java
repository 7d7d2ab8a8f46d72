package io.queztl.store.vm;

import java.io.IOException;

/**
 * How a container that has requested a ready snapshot was first started: its {@code ready.json}.
 *
 * @param snapshot the key of the ready snapshot that it began from; empty if there was none
 * @param reason why there was none
 */
public record ReadyNote(String snapshot, String reason) {
    private static final String FILE = "ready.json";

    /** Stores it. A container does not need it to run, so a failure is ignored. */
    public void save(StoredVm vm) {
        try {
            VmFile.writeUnsynced(vm.folder().resolve(FILE), this);
        } catch (IOException e) {
            vm.warn(
                    ReadyNote.class,
                    "cannot record whether it began from a ready snapshot",
                    e,
                    "'docker inspect' does not show that; check the data folder's" + " disk");
        }
    }

    /** Returns the note that applies to a container's last run. */
    public static ReadyNote of(StoredVm vm) {
        VmRun run = vm.run();
        if (run == null || run.number() != 1) {
            return new ReadyNote("", run == null ? "it has not been started" : "it has run before");
        }
        try {
            return VmFile.read(vm.folder().resolve(FILE), ReadyNote.class);
        } catch (IOException e) {
            return new ReadyNote(
                    "", "it was not started from its image by 'docker start' or 'docker run'");
        }
    }
}
