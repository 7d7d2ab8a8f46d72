package io.queztl.runner.start;

import io.queztl.api.spec.Guest;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Restores a pre-booted guest that an earlier run has saved in the {@link BootCache}. */
public final class BootCacheSource implements VmSource {
    @Override
    public @Nullable BuiltVm open(StartContext context) throws IOException {
        if (context.spec().guest() instanceof Guest.Distro) {
            return null;
        }
        VmFactory factory = context.factory();
        BootCache cache = factory.bootCache();
        if (cache != null && cache.isBare()) {
            VmConfig config = factory.bootConfig();
            context.prepared(config);
            context.reserveName();
            return factory.restore(config, cache);
        }
        SavedMachine saved = cache == null ? null : cache.find();
        if (cache == null || saved == null) {
            return null;
        }
        // A guest with a disk needs one of its own, even if it does not boot.
        VmConfig config =
                context.spec().guest() instanceof Guest.Stock
                        ? factory.files().configWithoutFiles()
                        : factory.bootConfig();
        context.prepared(config);
        context.reserveName();
        BuiltVm built = factory.restore(config, saved, cache);
        return built == null
                ? null
                : built.awaiting(config, new GuestHandoff(factory.files().settings(), null, null));
    }
}
