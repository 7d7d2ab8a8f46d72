package io.queztl.node.link;

import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.store.vm.VmStore;
import java.nio.file.Path;

/** The files in the runtime folder by which a daemon and its link watch each other. */
record LinkFiles(Path folder) {
    static LinkFiles of(Home home) {
        return new LinkFiles(RuntimeFolder.of(home).path());
    }

    /** The link's standard error, which is in the data folder. */
    static Path log(Home home) {
        return VmStore.of(home).logFile("link.log");
    }

    /** Locked while a link runs. */
    Path lock() {
        return folder.resolve("link.lock");
    }

    /** The link's process id. */
    Path pid() {
        return folder.resolve("link.pid");
    }

    /** The stamp of the plan that the link follows. */
    Path applied() {
        return folder.resolve("link.applied");
    }

    /** The link's process id, then a line for each drained member of a group. */
    Path groups() {
        return folder.resolve("link.groups");
    }

    /** The daemon's process id. A daemon that exits in order deletes it, and is not restarted. */
    Path daemon() {
        return folder.resolve("link.daemon");
    }
}
