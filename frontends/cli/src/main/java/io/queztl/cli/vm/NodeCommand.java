package io.queztl.cli.vm;

import io.queztl.api.Node;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.node.Nodes;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;

/** A command that translates its options into calls of {@link Node}. */
abstract class NodeCommand implements Callable<Integer> {
    final Home home;
    final HostIo io;
    private @Nullable Node node;

    NodeCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    /** Created on first use, because every command is constructed, whichever one runs. */
    final Node node() {
        if (node == null) {
            node = Nodes.of(home);
        }
        return node;
    }

    /** The work of a command on one VM. */
    @FunctionalInterface
    interface Action {
        /** Returns the exit status. */
        int run(String vm) throws IOException, InterruptedException;
    }

    /** Runs an action on each VM, even after a failure; returns the highest exit status. */
    final int forEach(List<String> vms, Action action) throws IOException, InterruptedException {
        int status = ExitStatus.OK;
        for (String vm : vms) {
            try {
                status = Math.max(status, action.run(vm));
            } catch (CommandException e) {
                if (vms.size() == 1) {
                    throw e;
                }
                status = Math.max(status, io.fail(e.code(), e.getMessage()));
            }
        }
        return status;
    }
}
