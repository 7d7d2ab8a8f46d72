package io.queztl.cli.snapshot;

import io.queztl.api.RestoreOptions;
import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.api.spec.PublishedPorts;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.run.RestoreRun;
import io.queztl.devices.net.user.PortForward;
import io.queztl.node.Nodes;
import io.queztl.runner.ExitStatus;
import io.queztl.store.access.OwnerAudit;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl restore}: starts a VM from a snapshot, or rolls a VM back to one. */
@Command(
        name = "restore",
        description = {
            "Starts a VM from a snapshot, or rolls a VM back to one. The snapshot is not changed.",
            "The console and the exit status are those of 'queztl run'."
        },
        mixinStandardHelpOptions = true)
public final class RestoreCommand implements Callable<Integer> {
    private final Home home;
    private final HostIo io;

    @Parameters(
            index = "0",
            paramLabel = "SNAPSHOT",
            description = "the snapshot; 'queztl snapshot ls' lists them")
    private String snapshot = "";

    @Option(
            names = "--name",
            paramLabel = "NAME",
            description = "the name of the new VM (default: vm1, vm2 and so on)")
    private @Nullable String name;

    @Option(
            names = {"-d", "--detach"},
            description = "run a persistent VM in the background, and print its name")
    private boolean detached;

    @Option(
            names = "--rm",
            description = "delete the VM and its disks when it ends (the default without -d)")
    private boolean autoRemove;

    @Option(
            names = {"-p", "--publish"},
            paramLabel = PortForward.SYNTAX,
            description =
                    "forward a host port to a guest port, in place of the saved one (default: the"
                            + " saved host port if it is free, else any free one, which is printed)")
    private List<String> ports = new ArrayList<>();

    @Option(
            names = "--accel",
            paramLabel = "auto|kvm|software",
            description = "the accelerator that runs the vCPUs (default: that of the saved VM)")
    private @Nullable String accelerator;

    @Option(
            names = "--nodes",
            paramLabel = "N",
            description =
                    "run a guest with NUMA nodes on 1 node of the cluster, or on one for each NUMA node (default: as the saved VM)")
    private @Nullable Integer nodes;

    @Option(
            names = "--into",
            paramLabel = "NAME",
            description =
                    "roll this VM back and resume it in the background; everything that it has"
                            + " written since the snapshot is deleted")
    private @Nullable String into;

    @Option(
            names = "--from-other-vm",
            description = "with --into: accept a snapshot that was taken of another VM")
    private boolean fromOtherVm;

    /** Creates the command. */
    public RestoreCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (into != null) {
            return rollBack(into);
        }
        if (fromOtherVm) {
            throw CommandException.usage("--from-other-vm is for a rollback; add --into.");
        }
        RestoreOptions options =
                new RestoreOptions(
                        name,
                        PublishedPorts.parse(ports),
                        accelerator == null ? null : AcceleratorChoice.parse(accelerator),
                        autoRemove,
                        nodes);
        return new RestoreRun(snapshot, options, detached).run(home, io);
    }

    private int rollBack(String vm) throws IOException, InterruptedException {
        if (name != null
                || autoRemove
                || !ports.isEmpty()
                || accelerator != null
                || nodes != null) {
            throw CommandException.usage(
                    "--into keeps the VM's definition; leave out --name, --rm, --publish, --nodes and --accel.");
        }
        String title =
                Nodes.of(home).snapshots().rollback(snapshot, vm, io.err()::println, fromOtherVm);
        OwnerAudit.ofCommand(home).done("snapshot.rollback", snapshot + " " + title);
        io.lines().println(title);
        return ExitStatus.OK;
    }
}
