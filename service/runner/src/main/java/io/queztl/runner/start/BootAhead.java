package io.queztl.runner.start;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.process.Backoff;
import io.queztl.base.process.HostIo;
import io.queztl.linux.Log;
import io.queztl.runner.boot.ImageGuest;
import io.queztl.runner.console.StdioMode;
import io.queztl.runner.cpu.AcceleratorPolicy;
import io.queztl.runner.cpu.SelectedAccelerator;
import io.queztl.runner.cpu.TranslationCache;
import io.queztl.vmm.builder.VirtualMachine;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.BooleanSupplier;

/**
 * Fills the {@link BootCache} before a VM needs it: while an image is pulled, and after its first
 * container. Only the kernel and Queztl's initramfs run, so the process keeps its privileges.
 */
public final class BootAhead {
    private static final Duration LIMIT = Duration.ofMinutes(1);
    private static final Duration POLL = Duration.ofMillis(10);

    private BootAhead() {}

    /** Whether a VM's guest has yet to be cached, and can be without a download. */
    public static boolean isDue(Home home, VmSpec spec) throws IOException {
        return BootCache.of(home, spec, accelerator(home, spec).cpuKey()) instanceof BootCache cache
                && cache.isMissing();
    }

    /** Whether a VM's guest is cached. */
    public static boolean isCached(Home home, VmSpec spec) throws IOException {
        return BootCache.of(home, spec, accelerator(home, spec).cpuKey()) instanceof BootCache cache
                && cache.key() != null
                && !cache.isMissing();
    }

    /** Boots and caches the bare guest of an image's VM. The image need not exist. */
    public static void cacheBare(Home home, VmSpec spec) throws IOException, InterruptedException {
        StdioMode stdio = StdioMode.of(spec, HostIo.NONE, false);
        SelectedAccelerator accelerator = accelerator(home, spec);
        NetworkAccess networks = new NetworkAccess(home, null, List::of, false);
        try (VmFactory factory =
                new VmFactory(home, spec, stdio, null, _ -> {}, accelerator, networks)) {
            BootCache cache = factory.bootCache();
            if (cache == null || cache.find() != null) {
                return;
            }
            BuiltVm built = factory.boot(factory.files().configWithoutImage(), cache);
            try (VirtualMachine vm = built.vm()) {
                Objects.requireNonNull(built.agent()).expectEarly();
                new TranslationCache(home, accelerator).loadReadOnly();
                vm.start();
                vm.prepareSaving();
                if (awaitCacheable(built, built.status()::isWaiting)) {
                    cache.save(vm, () -> {});
                }
            }
        }
    }

    /** Whether a first container has left its entry of the {@link EntrypointCache} for later. */
    public static boolean isEntrypointDue(Home home, VmSpec spec) throws IOException {
        if (!(spec.guest() instanceof Guest.Image image)) {
            return false;
        }
        VmSpec generic = EntrypointCache.generic(spec, image);
        String cpu = accelerator(home, spec).cpuKey();
        return BootCache.atEntrypoint(home, generic, cpu) instanceof BootCache cache
                && cache.isMissing()
                && cache.isDeferred()
                && !EntrypointCache.isBuilt(ImageGuest.stored(home, image));
    }

    /**
     * Boots an image's guest up to its entrypoint and caches it, if that {@link #isEntrypointDue}.
     *
     * @throws CommandException if the guest ends first, as it does when the time is {@code over}
     */
    public static void cacheEntrypoint(Home home, VmSpec spec, BooleanSupplier over)
            throws IOException, InterruptedException {
        if (!isEntrypointDue(home, spec)) {
            return;
        }
        VmSpec generic = EntrypointCache.generic(spec, (Guest.Image) spec.guest());
        SelectedAccelerator accelerator = accelerator(home, spec);
        BootCache cache = BootCache.atEntrypoint(home, generic, accelerator.cpuKey());
        if (cache == null || cache.find() != null) {
            return;
        }
        long end = System.nanoTime() + LIMIT.toNanos();
        BuiltVm built =
                new EntrypointBoot(home, generic, HostIo.NONE, null, _ -> {}, accelerator)
                        .boot(0, false, () -> over.getAsBoolean() || System.nanoTime() - end > 0);
        try (VirtualMachine vm = built.vm()) {
            vm.resume();
            if (EntrypointCache.hasNoNineP(built.config())
                    && awaitCacheable(built, built.status()::isListening)) {
                cache.save(vm, () -> {});
                Log.debugf(BootAhead.class, "saved at its entrypoint: %b", cache.isWritten());
            }
        }
    }

    private static boolean awaitCacheable(BuiltVm built, BooleanSupplier ready)
            throws InterruptedException {
        long end = System.nanoTime() + LIMIT.toNanos();
        Backoff backoff = new Backoff(POLL.toMillis());
        while (!ready.getAsBoolean()) {
            if (built.vm().ended() || System.nanoTime() - end > 0) {
                return false;
            }
            backoff.sleep();
        }
        built.vm().flush();
        return !built.console().isUsed();
    }

    private static SelectedAccelerator accelerator(Home home, VmSpec spec) {
        return SelectedAccelerator.of(
                home, spec, AcceleratorPolicy.History.NONE, HostIo.NONE.err(), _ -> {});
    }
}
