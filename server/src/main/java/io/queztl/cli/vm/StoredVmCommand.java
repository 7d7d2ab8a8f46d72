package io.queztl.cli.vm;

import io.queztl.api.spec.Restart;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.node.DaemonClient;
import io.queztl.node.Launcher;
import io.queztl.node.Vms;
import io.queztl.runner.ExitStatus;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Parameters;

/** A command to VMs that are there also when they do not run; each is done, whatever others do. */
abstract class StoredVmCommand implements Callable<Integer> {
    /** The streams of the command line. */
    final HostIo io;

    @Parameters(
            index = "0..*",
            arity = "1..*",
            paramLabel = "NAME",
            description = "VMs, by name or id; 'queztl ps -a' lists them")
    private List<String> names = new ArrayList<>();

    StoredVmCommand(HostIo io) {
        this.io = io;
    }

    /** The VMs of this user. Not a field: every command is constructed, whichever one runs. */
    static Vms vms() {
        return Vms.of(Home.current());
    }

    /** Does it to one; returns an exit status. */
    abstract int run(StoredVm vm) throws IOException, InterruptedException;

    /** Starts one that does not run, and the daemon if it is to start it the next time. */
    final int again(StoredVm vm) throws IOException, InterruptedException {
        int status = Launcher.start(io, vm);
        if (status == ExitStatus.OK && !vm.facts().restart().equals(Restart.NO)) {
            DaemonClient.ensure();
        }
        return status;
    }

    /** Prints a line. */
    final void say(String line) {
        io.lines().println(line);
    }

    /** Does it to a VM that is there only while it runs; returns an exit status. */
    int runTransient(String name) {
        throw new CommandException(
                ErrorCode.NOT_FOUND,
                "the VM '%s' is there only while it runs; 'queztl stop %s' ends it."
                        .formatted(name, name));
    }

    private int run(String name) throws IOException, InterruptedException {
        boolean isTransient = vms().store().find(name) == null && vms().line(name) != null;
        return isTransient ? runTransient(name) : run(vms().store().get(name));
    }

    @Override
    public final Integer call() throws IOException, InterruptedException {
        int status = ExitStatus.OK;
        for (String name : names) {
            try {
                status = Math.max(status, run(name));
            } catch (CommandException e) {
                if (names.size() == 1) {
                    throw e;
                }
                status = Math.max(status, io.fail(e.code(), e.getMessage()));
            }
        }
        return status;
    }
}
