package io.queztl.runner.start;

import io.queztl.api.spec.Guest;
import io.queztl.base.CommandException;
import io.queztl.guests.oci.RootDisk;
import io.queztl.linux.Log;
import io.queztl.runner.boot.BootFiles;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Restores a distribution's guest, with its disk, as an earlier run has saved it near the end of
 * its first boot.
 */
public final class DistroCacheSource implements VmSource {
    @Override
    public @Nullable BuiltVm open(StartContext context) throws IOException {
        if (!(context.spec().guest() instanceof Guest.Distro)
                || !(context.factory().bootCache() instanceof BootCache cache)) {
            return null;
        }
        VmFactory factory = context.factory();
        BootFiles files = factory.files();
        files.fetchDistro();
        SavedMachine saved = cache.find();
        if (saved == null) {
            return null;
        }
        context.reserveName();
        try {
            VmConfig config = files.configOfCachedDistro(saved);
            context.prepared(config);
            if (factory.restore(config, saved, cache) instanceof BuiltVm built) {
                return built.awaiting(config, new GuestHandoff(files.settings(), null, null));
            }
        } catch (IOException | CommandException e) {
            Log.debug(DistroCacheSource.class, "the restore of a cached distribution", e);
            cache.discard();
        }
        // The boot that follows needs a new root disk.
        files.close();
        if (context.vmFolder() instanceof Path folder) {
            RootDisk.leaveUnnamed(folder);
        }
        return null;
    }
}
