package io.queztl.daemon;

import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.process.QueztlProgram;
import io.queztl.node.Launcher;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;

/** Starts processes with VMs: they are not this one's, and outlive it. */
final class Starter {

    private Starter() {}

    /**
     * Starts a VM that does not run; returns when its guest begins.
     *
     * @param progress told how far it is, a line each
     * @throws CommandException if it does not start, with what its process has said
     */
    static void start(StoredVm vm, Consumer<String> progress)
            throws IOException, InterruptedException {
        new Launcher(Home.current()).start(vm, progress);
    }

    /**
     * Has another process do a command.
     *
     * @return what it has printed
     * @throws CommandException if it ends with another status than 0
     */
    static String run(List<String> arguments) throws IOException, InterruptedException {
        return QueztlProgram.run(Home.current(), arguments);
    }
}
