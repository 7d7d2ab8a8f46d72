package io.queztl.runner.migration;

import io.queztl.api.migration.RunnerDescription;
import io.queztl.api.migration.SendRequest;
import io.queztl.api.migration.TargetCheck;
import io.queztl.api.needs.Action;
import io.queztl.api.needs.HostFacts;
import io.queztl.api.needs.Need;
import io.queztl.api.needs.VmNeeds;
import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.QueztlVersion;
import io.queztl.base.files.Home;
import io.queztl.devices.power.AcpiHotplug;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.console.InitChannel;
import io.queztl.runner.control.ResourceControl;
import io.queztl.runner.control.RunningVm;
import io.queztl.runner.control.Snapshotter;
import io.queztl.runner.journal.DiskJournal;
import io.queztl.runner.start.BuiltVm;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.store.snapshot.SnapshotManifest;
import io.queztl.store.vm.MigrationFiles;
import io.queztl.store.vm.OutputLog;
import io.queztl.store.vm.VmLock;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.migration.CpuRequirements;
import io.queztl.vmm.migration.MigrationOffer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The running VM of this process, as a migration sees it.
 *
 * @param spec what it was started from
 * @param servesClients whether its agent stays available for {@code exec}
 * @param parent the process that it ends with, or null
 */
public record SourceVm(
        Home home,
        VmLock lock,
        VmSpec spec,
        BuiltVm built,
        RunningVm running,
        ResourceControl resources,
        Snapshotter snapshots,
        InitChannel init,
        boolean servesClients,
        @Nullable Long parent,
        DiskJournal journal) {

    VirtualMachine machine() {
        return built.vm();
    }

    String name() {
        return running.name();
    }

    MigrationFiles files() {
        return MigrationFiles.of(lock.vm());
    }

    SourceDisks disks() {
        return new SourceDisks(machine(), TargetSpec.booted(spec), lock.vm());
    }

    /** Whether all that this process still has to send to the guest is in the machine's state. */
    boolean isSettled() {
        GuestAgent agent = built.agent();
        return running.isHandedOff() && (agent == null || agent.isSettled());
    }

    /** Returns the machine as it was built, with absolute paths. */
    private VmSpec machineSpec(SourceDisks disks) {
        SnapshotManifest manifest = snapshots.description(name(), spec.cpus());
        Path origin =
                spec.guest() instanceof Guest.Saved saved ? saved.snapshot() : lock.vm().folder();
        return TargetSpec.mapped(
                TargetSpec.withDisks(manifest.restored(origin, name()), disks.configs()),
                Path::toAbsolutePath);
    }

    /** The spec of a migrated or restored VM names the accelerator that was chosen for it. */
    private AcceleratorChoice requestedAccelerator() {
        return VmSpecJson.read(lock.vm().description(), home).accelerator();
    }

    RunnerDescription describe() throws IOException {
        SourceDisks disks = disks();
        VmSpec machine = machineSpec(disks);
        HostNeeds needs = new HostNeeds();
        // The machine's spec lacks the debugging options of this run.
        if (VmNeeds.of(machine.with(spec.inspection()), HostFacts.NONE).against(Action.UPGRADE)
                instanceof Need need) {
            needs.obstacles().add(need.what());
        }
        needs.add(machine);
        disks.addTo(needs);
        needs.streamed().addAll(RunFiles.names(lock.vm()));
        for (Path file : RestoredState.of(lock.vm().folder()).memoryFiles()) {
            needs.streamed().add(lock.vm().folder().relativize(file).toString());
        }
        CpuRequirements cpu = CpuRequirements.of(machine());
        AcpiHotplug slots = machine().sizeSlots();
        long memory = slots == null ? built.config().memoryBytes() : slots.memoryBytes();
        return new RunnerDescription(
                name(),
                QueztlVersion.TEXT,
                files().revision(),
                new TargetCheck(
                        MigrationOffer.VERSION,
                        requestedAccelerator(),
                        cpu.features(),
                        cpu.tscHertz(),
                        memory,
                        false),
                slots == null ? built.config().cpus() : slots.cpus(),
                memory,
                needs.obstacles(),
                needs.ties(),
                needs.disks(),
                needs.files(),
                needs.shares(),
                parent,
                needs.streamed());
    }

    RunSetup setup(SourceDisks disks, SendRequest request) {
        return new RunSetup(
                name(),
                lock.vm().folder().toAbsolutePath().toString(),
                VmSpecJson.write(machineSpec(disks), home),
                disks.setup(request.sameNode()),
                Objects.requireNonNullElseGet(
                        request.options().accelerator(), this::requestedAccelerator),
                resources.size(),
                running.uptime().toMillis(),
                init.clockOffset(),
                servesClients,
                Files.exists(OutputLog.file(lock.vm())));
    }
}
