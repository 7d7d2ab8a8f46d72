package io.queztl.cli.vm;

import io.queztl.api.DeviceSet;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmInfo;
import io.queztl.api.VmUpdate;
import io.queztl.api.control.Operation;
import io.queztl.api.spec.DiskVolumes;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.api.spec.Restart;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.CpuAmount;
import io.queztl.cli.common.OnReboot;
import io.queztl.runner.ExitStatus;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.Limits;
import io.queztl.vmm.config.MemorySize;
import java.io.IOException;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl update}: changes the resources, devices and restart policy of a VM. */
@Command(
        name = "update",
        description =
                "Changes the vCPUs, memory, disks, networks, ports, limits or restart policy of a VM, running or not. Without"
                        + " options, shows its limits.",
        mixinStandardHelpOptions = true)
final class UpdateCommand extends NodeCommand {

    @Parameters(index = "0", paramLabel = "NAME", description = "the VM; 'queztl ps -a' lists them")
    private String vm = "";

    @Option(
            names = "--limit",
            paramLabel = Limits.SYNTAX,
            description = "limits that replace those of the same name; 0 removes a limit")
    private @Nullable String limit;

    @Option(
            names = {"-c", "--cpus"},
            paramLabel = "N",
            converter = CpuAmount.Converter.class,
            description =
                    "number of vCPUs, for a running VM up to its --max-cpus; 0.5 is one vCPU"
                            + " limited to half a core")
    private @Nullable CpuAmount cpus;

    @Option(
            names = {"-m", "--memory"},
            paramLabel = "SIZE",
            description = "RAM, for a running VM up to its --max-memory")
    private @Nullable String memory;

    @Option(
            names = "--max-cpus",
            paramLabel = "N",
            description = "for a stopped VM, the most vCPUs that it can get while it runs")
    private @Nullable Long maxCpus;

    @Option(
            names = "--max-memory",
            paramLabel = "SIZE",
            description = "for a stopped VM, the most RAM that it can get while it runs")
    private @Nullable String maxMemory;

    @Option(
            names = "--cpu-shares",
            paramLabel = "N",
            description = "its CPU weight when the host is busy; other programs have 1024")
    private @Nullable Long shares;

    @Option(
            names = "--restart",
            paramLabel = "WHEN",
            description =
                    "the restart policy: 'no', 'on-failure[:TIMES]', 'always' or 'unless-stopped'")
    private @Nullable String restart;

    @Option(
            names = "--on-reboot",
            paramLabel = "restart|end",
            description = "for a stopped VM, whether it restarts or ends when its guest reboots")
    private @Nullable String onReboot;

    @Option(
            names = "--ha",
            paramLabel = "MODE",
            description =
                    "whether the VM fails over from now on: 'on', 'unfenced', 'checkpoints', or for a stopped VM 'off'")
    private @Nullable String ha;

    @Option(
            names = "--storage",
            paramLabel = "rbd:POOL",
            description = "move the root disk of a stopped VM of a cluster to Ceph")
    private @Nullable String storage;

    @Mixin private DeviceChangeOptions devices = new DeviceChangeOptions();

    UpdateCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        VmUpdate change =
                new VmUpdate(
                        null,
                        restart == null ? null : parseRestart(restart),
                        cpus == null ? null : (Long) (long) cpus.count(),
                        memory == null ? null : (Long) MemorySize.parse(memory),
                        limits(),
                        ha == null ? null : PlacementSpec.Ha.parse(ha),
                        devices.added(home),
                        devices.removed(home),
                        storage,
                        maxCpus,
                        maxMemory == null ? null : (Long) MemorySize.parse(maxMemory),
                        onReboot == null ? null : (Boolean) OnReboot.restarts(onReboot));
        List<DiskConfig> before =
                change.remove().disks().isEmpty() && change.remove().volumes().isEmpty()
                        ? List.of()
                        : storedSpec(node().get(node().resolve(vm).persistentId()))
                                .devices(DiskConfig.class);
        VmInfo updated = node().update(vm, change);
        if (change.restarts() instanceof Boolean restarts
                && storedSpec(updated).restarts() != restarts) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cannot change --on-reboot of VM '%s': its node runs an older Queztl; upgrade it."
                            .formatted(updated.name()));
        }
        if (change.changesDevices()) {
            printDevices(updated, change.add(), before);
        }
        boolean resized = cpus != null || memory != null || change.changesMaximum();
        if (resized) {
            printSize(updated);
        }
        if (change.limits() != null
                || !resized
                        && restart == null
                        && onReboot == null
                        && ha == null
                        && storage == null
                        && !change.changesDevices()) {
            printLimits(updated);
        }
        return ExitStatus.OK;
    }

    private void printDevices(VmInfo info, DeviceSet added, List<DiskConfig> before) {
        VmDefinition definition = stored(info);
        VmSpec spec = definition.spec();
        for (DiskConfig disk : before) {
            String file =
                    disk.location().startsWith("attached/")
                            ? definition.folder() + "/" + disk.location()
                            : disk.location();
            int copy = file.indexOf("/vms/" + info.id() + "/attached/");
            if (spec.devices(DiskConfig.class).stream()
                    .anyMatch(other -> other.location().equals(disk.location()))) {
                continue;
            }
            if (DiskVolumes.isVolume(disk)
                    && !disk.readOnly()
                    && disk.location().startsWith("restored/")) {
                io.err()
                        .printf(
                                "queztl: the VM had its own copy of the volume, which is now a volume whose name starts with '%s-'.%n",
                                info.name());
            } else if (copy >= 0) {
                io.err()
                        .println(
                                "queztl: the VM had its own copy of the disk, which is now in %s/detached on its node."
                                        .formatted(file.substring(0, copy)));
            }
        }
        if (info.active()
                && !added.withPorts().isEmpty()
                && spec.devices(AgentConfig.class).isEmpty()) {
            io.err()
                    .println(
                            "queztl: the VM has no agent, so its guest must look for new devices; in Linux: echo 1 >/sys/bus/pci/rescan");
        }
        if (!added.ports().isEmpty() && info.ports() instanceof List<String> ports) {
            ports.forEach(io.lines()::println);
        }
    }

    private void printSize(VmInfo info) {
        Operation.SizeState size;
        if (info.active()) {
            size = node().call(info.key(), new Operation.Size(null, null));
        } else {
            VmSpec spec = storedSpec(info);
            size =
                    new Operation.SizeState(
                            spec.cpus(), spec.mostCpus(), spec.memoryBytes(), spec.mostMemory());
        }
        PrintStream out = io.lines();
        out.println("cpus  %d of %d".formatted(size.cpus(), size.maxCpus()));
        out.println(
                "mem   %s of %s"
                        .formatted(
                                MemorySize.format(size.memoryBytes()),
                                MemorySize.format(size.maxMemoryBytes())));
    }

    private VmSpec storedSpec(VmInfo info) {
        return stored(info).spec();
    }

    private VmDefinition stored(VmInfo info) {
        VmDefinition definition = node().inspect(info.key()).definition();
        if (definition == null) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "VM '%s' is damaged: %s.".formatted(info.name(), info.reason()));
        }
        return definition;
    }

    /** Returns the limits that other options imply, then those of {@code --limit}. */
    private @Nullable String limits() {
        List<String> all = new ArrayList<>();
        if (cpus != null && cpus.percent() != 0) {
            all.add("cpu=" + cpus.percent() / 100.0);
        }
        if (shares != null) {
            all.add("shares=" + shares);
        }
        if (limit != null) {
            all.add(limit);
        }
        return all.isEmpty() ? null : String.join(",", all);
    }

    private void printLimits(VmInfo info) {
        Operation.LimitState now;
        if (info.active()) {
            now = node().call(info.key(), new Operation.Limit(null));
        } else {
            Limits stored = storedSpec(info).limits();
            now =
                    new Operation.LimitState(
                            stored.cpuPercent(),
                            stored.diskBytes(),
                            stored.diskOperations(),
                            stored.netBytes(),
                            stored.cpuShares());
        }
        PrintStream out = io.lines();
        out.println("cpu   " + (now.cpuPercent() == 0 ? "-" : now.cpuPercent() + " %"));
        out.println("disk  " + amount(now.diskBytes(), " bytes/s"));
        out.println("iops  " + amount(now.diskOperations(), ""));
        out.println("net   " + amount(now.netBytes(), " bytes/s"));
        if (now.cpuShares() != 0) {
            out.println("share " + now.cpuShares());
        }
    }

    private static String amount(long value, String unit) {
        return value == 0 ? "-" : value + unit;
    }

    private static Restart parseRestart(String text) {
        try {
            return Restart.parse(text);
        } catch (IllegalArgumentException e) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "invalid --restart: %s.".formatted(e.getMessage()),
                    e);
        }
    }
}
