package io.queztl.cli.vm;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.api.spec.Restart;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.CpuAmount;
import io.queztl.node.DaemonClient;
import io.queztl.node.Vms;
import io.queztl.runner.ExitStatus;
import io.queztl.store.vm.StoredVm;
import io.queztl.vmm.config.Limits;
import io.queztl.vmm.config.MemorySize;
import java.io.IOException;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl update}: what can be changed of a VM. */
@Command(
        name = "update",
        description =
                "Shows what a running VM takes of the host at most, or changes that, its CPUs and memory,"
                        + " or when it is started again.",
        mixinStandardHelpOptions = true)
final class UpdateCommand implements Callable<Integer> {
    private final HostIo io;

    @Parameters(index = "0", paramLabel = "NAME", description = "the VM; 'queztl ps' lists them")
    private String vm = "";

    @Option(
            names = "--limit",
            paramLabel = Limits.SYNTAX,
            description = "new limits in place of those of the same name; 0 is none")
    private @Nullable String limit;

    @Option(
            names = {"-c", "--cpus"},
            paramLabel = "N",
            converter = CpuAmount.Converter.class,
            description =
                    "vCPUs that the guest is to have, up to --max-cpus of its start; 0.5 is one that"
                            + " takes half a core at most")
    private @Nullable CpuAmount cpus;

    @Option(
            names = {"-m", "--memory"},
            paramLabel = "SIZE",
            description = "RAM that the guest is to have, up to --max-memory of its start")
    private @Nullable String memory;

    @Option(
            names = "--cpu-shares",
            paramLabel = "N",
            description =
                    "its weight where others want the CPU, too; 1024 is that of other programs")
    private @Nullable Long shares;

    @Option(
            names = "--restart",
            paramLabel = "WHEN",
            description = "'no', 'on-failure[:TIMES]', 'always' or 'unless-stopped'")
    private @Nullable String restart;

    UpdateCommand(HostIo io) {
        this.io = io;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        Vms vms = Vms.of(Home.current());
        if (restart != null) {
            restart(vms, restart);
            if (limits() == null && cpus == null && memory == null) {
                return ExitStatus.OK;
            }
        }
        try (ControlClient client = vms.connect(vm)) {
            PrintStream out = io.lines();
            if (cpus != null || memory != null) {
                resize(client, out);
            }
            String wanted = limits();
            if (wanted != null || cpus == null && memory == null) {
                limit(wanted, client, out);
            }
        }
        return ExitStatus.OK;
    }

    private void resize(ControlClient client, PrintStream out) {
        Long count = cpus == null ? null : (Long) (long) cpus.count();
        Long bytes = memory == null ? null : (Long) MemorySize.parse(memory);
        Operation.SizeState now = Operations.ask(client, new Operation.Size(count, bytes));
        out.println("cpus  %d of %d".formatted(now.cpus(), now.maxCpus()));
        out.println(
                "mem   %s of %s"
                        .formatted(
                                MemorySize.format(now.memoryBytes()),
                                MemorySize.format(now.maxMemoryBytes())));
    }

    /** Those of {@code --limit}, after those that have options of their own. */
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

    private static void limit(@Nullable String wanted, ControlClient client, PrintStream out) {
        Operation.LimitState now = Operations.ask(client, new Operation.Limit(wanted));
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

    private void restart(Vms vms, String text) throws IOException, InterruptedException {
        Restart when;
        try {
            when = Restart.parse(text);
        } catch (IllegalArgumentException e) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--restart is wrong: %s.".formatted(e.getMessage()),
                    e);
        }
        StoredVm kept = vms.store().get(vm);
        vms.store().change(kept, facts -> facts.with(when));
        if (!when.equals(Restart.NO)) {
            DaemonClient.ensure();
        }
    }
}
