package io.queztl.cli.vm;

import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Parameters;

/** A command for a running VM, whose name is the first parameter. */
abstract class VmCommand extends NodeCommand {
    @Parameters(index = "0", paramLabel = "NAME", description = "the VM; 'queztl ps' lists them")
    private String vm = "";

    VmCommand(Home home, HostIo io) {
        super(home, io);
    }

    /** Acts on one VM, and returns the exit status. */
    abstract int run(String vm) throws IOException, InterruptedException;

    /** Returns the further VMs of a command that takes several. */
    List<String> others() {
        return List.of();
    }

    @Override
    public final Integer call() throws IOException, InterruptedException {
        List<String> all = new ArrayList<>(others());
        all.addFirst(vm);
        return forEach(all, this::run);
    }
}
