package io.queztl.runner.start;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.DebugLog;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.Privileges;
import io.queztl.guests.oci.RootDisk;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.boot.BootFiles;
import io.queztl.runner.console.StdioMode;
import io.queztl.runner.console.TrackedOutput;
import io.queztl.runner.cpu.IdleMemory;
import io.queztl.runner.cpu.Instruments;
import io.queztl.runner.cpu.SelectedAccelerator;
import io.queztl.vmm.builder.MachineBuilder;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Builds the VM of one run, from its files or from what an earlier run has kept. */
public final class VmFactory {
    private static final int READY_MILLIS = 20;

    private final VmSpec spec;
    private final StdioMode attachment;
    private final HostIo io;
    private final Consumer<String> progress;
    private final SelectedAccelerator processor;
    private final Instruments instruments;

    /** By which other VMs find this one. */
    private final Supplier<List<String>> names;

    /**
     * @param names by which other VMs find this one
     */
    public VmFactory(
            VmSpec spec,
            StdioMode attachment,
            Consumer<String> progress,
            SelectedAccelerator processor,
            Instruments instruments,
            Supplier<List<String>> names) {
        this.spec = spec;
        this.attachment = attachment;
        io = attachment.io();
        this.progress = progress;
        this.processor = processor;
        this.instruments = instruments;
        this.names = names;
    }

    /** One for a VM that nobody has asked for yet. */
    public static VmFactory of(VmSpec spec, HostIo streams, Consumer<String> progress) {
        Instruments instruments = new Instruments(spec.inspection().counters());
        SelectedAccelerator processor = SelectedAccelerator.of(spec, instruments, line -> {});
        StdioMode attachment = StdioMode.of(spec, streams);
        return new VmFactory(spec, attachment, progress, processor, instruments, List::of);
    }

    /**
     * Where its guest begins if an earlier run has kept it; null if it boots.
     *
     * @param home where the VM has what it keeps, or null
     */
    public @Nullable BootCache warmStart(@Nullable Path home) {
        if (spec.guest() instanceof Guest.Debian && home != null && RootDisk.hasDisk(home)) {
            // It boots the kernel of its own disk.
            return null;
        }
        return BootCache.of(spec, processor.accelerator().name(), CacheFolder.of(Home.current()));
    }

    /** Builds the VM. */
    public BuiltVm make(VmConfig config) {
        return BuiltVm.of(builder(config), console());
    }

    /** Builds it from what an earlier run has kept; null if that turns out to be of no use. */
    public @Nullable BuiltVm goOn(VmConfig config, SavedMachine kept, BootCache warm) {
        BuiltVm made = null;
        try {
            made = BuiltVm.of(builder(config).from(kept), console());
            boolean complete = !spec.restarts() || made.vm().restarts();
            made.vm().restore();
            if (complete && warm.isWhole()) {
                return made;
            }
        } catch (VmException e) {
            DebugLog.ended(VmFactory.class, "the start from a kept guest", e);
        }
        if (made != null) {
            made.vm().close();
        }
        warm.discard();
        return null;
    }

    private TrackedOutput console() {
        return new TrackedOutput(attachment.piped() ? io.err() : io.out());
    }

    private MachineBuilder builder(VmConfig config) {
        MachineBuilder builder =
                new MachineBuilder(config, processor.accelerator())
                        .firmwareDebug(io.err())
                        .networks(new NetworkAccess(Home.current(), names));
        if (spec.guest() instanceof Guest.Saved saved) {
            builder.from(SavedMachine.in(saved.snapshot()));
        }
        if (spec.inspection().trace()) {
            builder.trace(io.err()::println);
        }
        return builder;
    }

    // ---- as far as the guest of an image can come without a command

    /**
     * Has the guest of an image come to where its command begins. It stands then.
     *
     * @param home where it has its disk; null if that ends with the run
     * @param rehearsals how many programs the guest starts before, so that a later one is quick
     * @throws CommandException if it does not come that far
     */
    public ReadyVm atCommand(@Nullable Path home, int rehearsals)
            throws IOException, InterruptedException {
        Guest.Image image = (Guest.Image) spec.guest();
        BootCache warm = warmStart(home);
        try (BootFiles preparation = new BootFiles(spec, attachment, home, progress)) {
            SavedMachine kept = warm == null ? null : warm.find();
            VmConfig config = preparation.forPool(image, processor.accelerator());
            BuiltVm made = kept == null || warm == null ? null : goOn(config, kept, warm);
            boolean boots = made == null;
            if (made == null) {
                made = make(config);
            }
            VirtualMachine vm = made.vm();
            GuestAgent agent = Objects.requireNonNull(made.agent());
            PrebootedGuest waiting =
                    new PrebootedGuest(
                            vm,
                            agent,
                            made.status(),
                            spec,
                            attachment,
                            preparation.particulars(),
                            true);
            Privileges.drop();
            vm.start();
            waiting.begin(boots ? warm : null, made.console());
            while (!agent.present()) {
                if (vm.ended()) {
                    vm.close();
                    throw new CommandException(
                            ErrorCode.NO_EXIT_STATUS, "the guest has ended before it was ready.");
                }
                Thread.sleep(READY_MILLIS);
            }
            if (rehearsals > 0) {
                ReadyVm.rehearse(agent, rehearsals);
                IdleMemory.giveBack(processor::dropCold, vm::trim);
                ReadyVm.rehearse(agent, 2);
            }
            vm.pause();
            return new ReadyVm(processor, instruments, config, made, true);
        }
    }

    /** The same from what an earlier run has kept there; null if that is of no use. */
    @Nullable ReadyVm atCommand(@Nullable Path home, SavedMachine kept, BootCache start)
            throws IOException {
        try (BootFiles preparation = new BootFiles(spec, attachment, home, progress)) {
            Guest.Image image = (Guest.Image) spec.guest();
            VmConfig config = preparation.forPool(image, kept, processor.accelerator());
            BuiltVm made = goOn(config, kept, start);
            if (made != null) {
                return new ReadyVm(processor, instruments, config, made, false);
            }
        } catch (IOException | CommandException e) {
            // Another process may have deleted it.
            DebugLog.ended(VmFactory.class, "the start from a kept command", e);
        }
        if (home != null) {
            RootDisk.leaveUnnamed(home);
        }
        return null;
    }
}
