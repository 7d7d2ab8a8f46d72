package io.queztl.runner.start;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.guests.oci.RootDisk;
import io.queztl.linux.Reasons;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.store.snapshot.SavedContainer;
import io.queztl.store.snapshot.SnapshotStore;
import io.queztl.store.snapshot.VerifiedMachines;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Restores a VM from a user's snapshot, a fork's temporary one, or a persistent VM's own. */
public final class SnapshotSource implements VmSource {
    @Override
    public @Nullable BuiltVm open(StartContext context) throws IOException {
        if (!(context.spec().guest() instanceof Guest.Saved saved)) {
            return null;
        }
        // Noted before the files are read, so that a snapshot replaced meanwhile is detected.
        SnapshotStore.Place origin = SnapshotStore.Place.of(saved.snapshot());
        // A fork's snapshot has just been written, and the engine verifies those of containers.
        if (saved.script() == null && !SavedContainer.isIn(saved.snapshot())) {
            VerifiedMachines.requireWhole(saved.snapshot(), context.home());
        }
        VmFactory factory = context.factory();
        VmConfig config = factory.bootConfig();
        config = config.withDevices(withOverlays(context, saved, config.devices()));
        context.prepared(config);
        context.reserveName();
        BuiltVm built = factory.build(config, SavedMachine.in(saved.snapshot()));
        GuestAgent agent = built.agent();
        if (agent != null && saved.script() != null) {
            agent.setupScript(saved.script());
        }
        return built.in(BuiltVm.Phase.TO_RESTORE, origin);
    }

    /** The disks are overlays on those of the snapshot: the VM's own, or temporary ones. */
    private static List<DeviceConfig> withOverlays(
            StartContext context, Guest.Saved saved, List<DeviceConfig> devices)
            throws IOException {
        Path vmFolder = context.vmFolder();
        if (vmFolder != null && RestoredState.of(vmFolder).snapshot().equals(saved.snapshot())) {
            return RestoredState.of(vmFolder).resumeDevices(devices, saved.origin());
        }
        return SavedMachine.in(saved.snapshot())
                .devices(devices, context.factory().files().folder());
    }

    /**
     * Returns the spec for this run of a persistent VM. A VM that comes from a snapshot resumes it
     * once, and boots from its own disks afterwards; the spec of any other VM is unchanged.
     */
    public static VmSpec specFor(VmLock lock, VmSpec definition, Home home) {
        StoredVm vm = lock.vm();
        RestoredState state = RestoredState.of(vm.folder());
        if (!state.exists()) {
            return definition;
        }
        try {
            if (state.willResume()) {
                return state.resumeSpec(definition, home);
            }
            if (!state.isTrusted()
                    && definition.guest() instanceof Guest.Kernel files
                    && (files.kernel() != null || files.initrd() != null)) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        ("cannot boot VM '%s': its snapshot was imported, or taken by an earlier version,"
                                        + " and names kernel files of this host; check them with 'queztl inspect %s', then delete %s to allow them.")
                                .formatted(vm.title(), vm.title(), state.untrustedMarker()));
            }
            // A runner or a rollback that was killed may have left these.
            state.trim();
            RootDisk.deleteSuperseded(vm.folder());
            return state.bootSpec(definition);
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.BAD_IMAGE,
                    "cannot start VM '%s' from the files in %s: %s."
                            .formatted(vm.title(), vm.folder(), Reasons.of(e)),
                    e);
        }
    }
}
