package io.queztl.runner.migration;

import io.queztl.api.migration.TargetCheck;
import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.runner.cpu.AcceleratorPolicy;
import io.queztl.runner.cpu.SelectedAccelerator;
import io.queztl.store.pool.PoolKey;
import io.queztl.vmm.builder.MachineBuilder;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.migration.CpuRequirements;
import io.queztl.vmm.migration.MigrationOffer;
import java.nio.file.Path;

/** Chooses and checks the accelerator at the target of a migration. */
public final class TargetAccelerator {
    private TargetAccelerator() {}

    /**
     * Checks that this host can run a machine.
     *
     * @throws CommandException that names what it lacks
     */
    public static void check(Home home, String vm, TargetCheck needs) {
        CpuRequirements cpu = new CpuRequirements(needs.cpuFeatures(), needs.tscHertz());
        try {
            if (needs.streamVersion() > MigrationOffer.VERSION) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "its process runs a newer Queztl than the target; upgrade the target.");
            }
            Accelerator accelerator =
                    SelectedAccelerator.of(
                                    home,
                                    PoolKey.anyVm().restoredUnder(needs.accelerator()),
                                    history(needs.accelerator(), cpu, needs.postCopy()),
                                    HostIo.NONE.err(),
                                    _ -> {})
                            .accelerator();
            cpu.check(accelerator);
            MachineBuilder.check(
                    VmConfig.of(Path.of("none")).withMemory(needs.memoryBytes()), accelerator);
        } catch (CommandException | VmException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot migrate VM '%s': %s".formatted(vm, e.getMessage()),
                    e);
        }
    }

    /**
     * Returns what decides the accelerator of an arriving guest, beside the request.
     *
     * @throws CommandException if the request cannot be met by post-copy
     */
    static AcceleratorPolicy.History history(
            AcceleratorChoice requested, CpuRequirements cpu, boolean postCopy) {
        if (requested == AcceleratorChoice.KVM && postCopy) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "post-copy needs the software CPU at the target; omit --post-copy, or add '--accel software'.");
        }
        return new AcceleratorPolicy.History(
                cpu, postCopy ? "it has arrived by post-copy migration" : null);
    }
}
