package io.queztl.runner.start;

import io.queztl.api.spec.Guest;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.store.snapshot.SnapshotStore;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Restores a VM from a user's snapshot, or from the one that {@code fork} has taken. */
public final class SnapshotSource implements VmSource {
    @Override
    public @Nullable BuiltVm open(StartContext context) throws IOException {
        if (!(context.spec().guest() instanceof Guest.Saved saved)) {
            return null;
        }
        // Noted before the files are read, so that a snapshot replaced meanwhile is detected.
        SnapshotStore.Place origin = SnapshotStore.Place.of(saved.snapshot());
        VmFactory factory = context.factory();
        VmConfig config = factory.bootConfig();
        SavedMachine machine = SavedMachine.in(saved.snapshot());
        // The disks are overlays on those of the snapshot.
        config = config.withDevices(machine.devices(config.devices(), factory.files().folder()));
        context.prepared(config);
        context.reserveName();
        BuiltVm built = factory.build(config, SavedMachine.in(saved.snapshot()));
        GuestAgent agent = built.agent();
        if (agent != null && saved.script() != null) {
            agent.setupScript(saved.script());
        }
        return built.in(BuiltVm.Phase.TO_RESTORE, origin);
    }
}
