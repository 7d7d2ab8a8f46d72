package io.queztl.runner.start;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageReference;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.DebugLog;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileIdentity;
import io.queztl.base.files.Home;
import io.queztl.guests.debian.DebianImage;
import io.queztl.guests.kernel.KernelCommandLine;
import io.queztl.guests.oci.ImageStore;
import io.queztl.linux.LinuxException;
import io.queztl.runner.boot.GuestDevices;
import io.queztl.runner.boot.GuestKernel;
import io.queztl.store.snapshot.WarmStore;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Where a guest begins: with one like it that an earlier run has kept, or with its boot. It is a
 * {@link PrebootedGuest} before it has looked at its disk, the same for all images, or that of one
 * image where the command begins. Nothing here ever fails a run.
 */
public final class BootCache {
    private final VmSpec spec;
    private final String accelerator;
    private final CacheFolder cache;
    private final WarmStore store;
    private volatile boolean written;

    /** Whose guest it is, if its disk is kept, too; else null. */
    private final @Nullable ImageReference image;

    /** What {@link #find} has looked for; empty if that was not here yet. */
    private String text = "";

    private CompletableFuture<Boolean> whole = CompletableFuture.completedFuture(false);

    private BootCache(
            VmSpec spec, String accelerator, CacheFolder cache, @Nullable ImageReference image) {
        this.image = image;
        this.spec = spec;
        this.accelerator = accelerator;
        this.cache = cache;
        store = new WarmStore(cache);
    }

    /**
     * That of a VM; null if it has to boot, and nobody else is to begin there.
     *
     * @param accelerator name of the one that runs it: another's CPU may be another
     */
    public static @Nullable BootCache of(VmSpec spec, String accelerator, CacheFolder cache) {
        Guest.Linux linux = linux(spec);
        return PrebootedGuest.fits(spec) && linux != null && !linux.cold()
                ? new BootCache(spec, accelerator, cache, null)
                : null;
    }

    /**
     * That of the guest of an image where the command begins; null if a run has another one, or
     * sees it on a terminal from the start.
     *
     * @param vm as {@code PoolKey#vm} makes it
     */
    static @Nullable BootCache ofCommand(VmSpec vm, String accelerator, CacheFolder cache) {
        return vm.guest() instanceof Guest.Image image && of(vm, accelerator, cache) != null
                ? new BootCache(vm, accelerator, cache, ImageReference.parse(image.image()))
                : null;
    }

    private static Guest.@Nullable Linux linux(VmSpec spec) {
        return switch (spec.guest()) {
            case Guest.Stock stock -> stock.linux();
            case Guest.Image image -> image.linux();
            case Guest.Debian debian -> debian.linux();
            default -> null;
        };
    }

    /** All that the guest is made of; null if that is not here yet. */
    public @Nullable String madeOf() throws IOException {
        Guest.Linux linux = linux(spec);
        String files = linux == null ? null : files(linux);
        if (linux == null || files == null) {
            return null;
        }
        // What they are like, the guest sees later. The agent's port is always there.
        List<String> devices =
                GuestDevices.of(spec, false).all().stream()
                        .map(device ->
                                device instanceof ShareConfig share
                                        ? share.protocol() + " " + share.tag()
                                        : device.getClass().getSimpleName())
                        .toList();
        String disk =
                image == null
                        ? ""
                        : new ImageStore(cache, Home.current(), line -> {}).stored(image).digest()
                                + "\n";
        return disk
                + "%s%s%s%n%s with %s%nunpacked %b, restarts %b, %d vCPUs %s under %s, %d bytes%n"
                        .formatted(
                                FileIdentity.ofProgram(),
                                files,
                                KernelCommandLine.of(null, linux.append(), linux.verbose()),
                                spec.guest().getClass().getSimpleName(),
                                devices,
                                linux.unpackInitrd(),
                                spec.restarts(),
                                spec.cpus(),
                                spec.cpuModel(),
                                accelerator,
                                spec.memoryBytes());
    }

    private @Nullable String files(Guest.Linux linux) throws IOException {
        if (spec.guest() instanceof Guest.Debian) {
            DebianImage image = DebianImage.cached(cache);
            return image == null ? null : FileIdentity.of(image.disk());
        }
        return GuestKernel.identity(linux, GuestDevices.of(spec, false).flavour(), cache);
    }

    /** Looks for a guest to begin with, and begins to check it; null if there is none. */
    public @Nullable SavedMachine find() {
        try {
            String now = madeOf();
            text = now == null ? "" : now;
            Path folder = now == null ? null : store.find(now);
            if (folder == null) {
                return null;
            }
            SavedMachine found = SavedMachine.in(folder);
            whole =
                    CompletableFuture.supplyAsync(
                                    found::isWhole,
                                    check ->
                                            Thread.ofPlatform()
                                                    .daemon()
                                                    .name("queztl-warm")
                                                    .start(check))
                            .exceptionally(e -> false);
            return found;
        } catch (IOException | CommandException e) {
            return null;
        }
    }

    /** Waits until what was found is checked. */
    boolean isWhole() {
        return whole.join();
    }

    /** What was found is of no use. */
    void discard() {
        store.discard(text);
    }

    /** Whether {@link #keep} has written the machine; syncing it to the disk follows. */
    boolean isWritten() {
        return written;
    }

    private void keep(VirtualMachine machine, Path folder, Runnable once)
            throws IOException, InterruptedException {
        if (image == null) {
            machine.keep(folder, once);
        } else {
            machine.keepWithDisks(folder, once);
        }
    }

    /**
     * Keeps a guest that waits, if that can be done.
     *
     * @param taken run in any case, as soon as the guest may go on
     */
    void keep(VirtualMachine machine, Runnable taken) throws InterruptedException {
        AtomicBoolean told = new AtomicBoolean();
        Runnable once =
                () -> {
                    if (told.compareAndSet(false, true)) {
                        taken.run();
                    }
                };
        try {
            String now = madeOf();
            // If something has changed meanwhile, nobody knows what the guest has booted.
            if (now != null && (text.isEmpty() || text.equals(now))) {
                store.keep(
                        now,
                        folder -> {
                            keep(machine, folder, once);
                            written = true;
                        });
            }
        } catch (IOException | CommandException | VmException | LinuxException e) {
            DebugLog.ended(BootCache.class, "what later runs could begin with", e);
        } finally {
            once.run();
        }
    }
}
