package io.queztl.cli.vm;

import io.queztl.api.spec.Restart;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmRun;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.io.PrintStream;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code queztl prune}: VMs that have ended take no more room. */
@Command(
        name = "prune",
        description = {
            "Deletes all VMs of 'queztl run -d' that have ended, with their disks, but for those that"
                    + " are to start again by themselves. Disks of --persist stay."
        },
        mixinStandardHelpOptions = true)
public final class PruneCommand implements Callable<Integer> {
    private final HostIo io;

    @Option(
            names = {"-f", "--force"},
            description = "do not ask; without a terminal nothing else works")
    private boolean force;

    PruneCommand(HostIo io) {
        this.io = io;
    }

    @Override
    public Integer call() throws IOException {
        VmStore store = VmStore.of(Home.current());
        List<StoredVm> ended = store.list().stream().filter(PruneCommand::isOver).toList();
        if (ended.isEmpty()) {
            return ExitStatus.OK;
        }
        String question =
                "This deletes %s with what is on their disks."
                        .formatted(String.join(", ", ended.stream().map(StoredVm::title).toList()));
        if (!force && !isSure(io, question)) {
            return ExitStatus.REFUSED;
        }
        PrintStream out = io.lines();
        for (StoredVm vm : ended) {
            try {
                store.remove(vm);
                out.println(vm.title());
            } catch (CommandException e) {
                if (!vm.running()) {
                    throw e;
                }
                // Somebody has started it meanwhile.
            }
        }
        return ExitStatus.OK;
    }

    private static boolean isOver(StoredVm vm) {
        VmRun run = vm.run();
        return run != null && run.ended() != null && vm.facts().restart().equals(Restart.NO);
    }

    /** Asks whoever is there. */
    public static boolean isSure(HostIo io, String what) throws IOException {
        if (!io.onTerminal()) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "prune deletes data: say -f where nobody can be asked.");
        }
        io.err().print(what + " Go on? [y/N] ");
        io.err().flush();
        int answer = io.in().read();
        return answer == 'y' || answer == 'Y';
    }
}
