package io.queztl.server.vm;

import io.queztl.server.CommandException;
import io.queztl.server.DebugLog;
import io.queztl.server.ExitStatus;
import io.queztl.server.agent.GuestAgent;
import io.queztl.server.guest.CacheFolder;
import io.queztl.server.image.RootDisk;
import io.queztl.server.network.NetworkAccess;
import io.queztl.server.process.HostIo;
import io.queztl.server.process.Privileges;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.builder.VmBuilder;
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
final class VmMaker {
    private static final int READY_MILLIS = 20;

    private final VmSpec spec;
    private final Attachment attachment;
    private final HostIo io;
    private final Consumer<String> progress;
    private final Processor processor;
    private final Instruments instruments;

    /** By which other VMs find this one. */
    private final Supplier<List<String>> names;

    /**
     * @param names by which other VMs find this one
     */
    VmMaker(
            VmSpec spec,
            Attachment attachment,
            Consumer<String> progress,
            Processor processor,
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
    static VmMaker of(VmSpec spec, HostIo streams, Consumer<String> progress) {
        Instruments instruments = new Instruments(spec.inspection().counters());
        Processor processor = Processor.of(spec, instruments, line -> {});
        Attachment attachment = Attachment.of(spec, streams);
        return new VmMaker(spec, attachment, progress, processor, instruments, List::of);
    }

    /**
     * Where its guest begins if an earlier run has kept it; null if it boots.
     *
     * @param home where the VM has what it keeps, or null
     */
    @Nullable WarmStart warmStart(@Nullable Path home) {
        if (spec.guest() instanceof Guest.Debian && home != null && RootDisk.hasDisk(home)) {
            // It boots the kernel of its own disk.
            return null;
        }
        return WarmStart.of(spec, processor.accelerator().name(), CacheFolder.of(System.getenv()));
    }

    /** Builds the VM. */
    Assembly make(VmConfig config) {
        return Assembly.of(builder(config), console());
    }

    /** Builds it from what an earlier run has kept; null if that turns out to be of no use. */
    @Nullable Assembly goOn(VmConfig config, SavedMachine kept, WarmStart warm) {
        Assembly made = null;
        try {
            made = Assembly.of(builder(config).from(kept), console());
            boolean complete = !spec.restarts() || made.vm().restarts();
            made.vm().restore();
            if (complete && warm.isWhole()) {
                return made;
            }
        } catch (VmException e) {
            DebugLog.ended(VmMaker.class, "the start from a kept guest", e);
        }
        if (made != null) {
            made.vm().close();
        }
        warm.discard();
        return null;
    }

    private NotedOutput console() {
        return new NotedOutput(attachment.piped() ? io.err() : io.out());
    }

    private VmBuilder builder(VmConfig config) {
        VmBuilder builder =
                new VmBuilder(config, processor.accelerator())
                        .firmwareDebug(io.err())
                        .networks(new NetworkAccess(System.getenv(), names));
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
    ReadyVm atCommand(@Nullable Path home, int rehearsals)
            throws IOException, InterruptedException {
        Guest.Image image = (Guest.Image) spec.guest();
        WarmStart warm = warmStart(home);
        try (Preparation preparation = new Preparation(spec, attachment, home, progress)) {
            SavedMachine kept = warm == null ? null : warm.find();
            VmConfig config = preparation.forPool(image, processor.accelerator());
            Assembly made = kept == null || warm == null ? null : goOn(config, kept, warm);
            boolean boots = made == null;
            if (made == null) {
                made = make(config);
            }
            VirtualMachine vm = made.vm();
            GuestAgent agent = Objects.requireNonNull(made.agent());
            WaitingGuest waiting =
                    new WaitingGuest(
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
                            ExitStatus.NO_STATUS, "the guest has ended before it was ready.");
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
    @Nullable ReadyVm atCommand(@Nullable Path home, SavedMachine kept, WarmStart start)
            throws IOException {
        try (Preparation preparation = new Preparation(spec, attachment, home, progress)) {
            Guest.Image image = (Guest.Image) spec.guest();
            VmConfig config = preparation.forPool(image, kept, processor.accelerator());
            Assembly made = goOn(config, kept, start);
            if (made != null) {
                return new ReadyVm(processor, instruments, config, made, false);
            }
        } catch (IOException | CommandException e) {
            // Another process may have deleted it.
            DebugLog.ended(VmMaker.class, "the start from a kept command", e);
        }
        if (home != null) {
            RootDisk.leaveUnnamed(home);
        }
        return null;
    }
}
