package io.queztl.runner.start;

import io.queztl.api.control.ControlException;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.process.ByteText;
import io.queztl.linux.Terminal;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.agent.GuestProgram;
import io.queztl.runner.boot.DebianGuest;
import io.queztl.runner.boot.DeferredEntrypoint;
import io.queztl.runner.boot.GuestKernel;
import io.queztl.runner.console.StatusPort;
import io.queztl.runner.console.StdioMode;
import io.queztl.runner.console.TrackedOutput;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.ShareConfig;
import java.io.OutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.jspecify.annotations.Nullable;

/**
 * A guest whose boot is that of any other like it: its init starts the agent without a program, and
 * hears from there what this run is for. So that moment can be kept for later runs ({@link
 * BootCache}).
 *
 * <p>The stock guest is told its command. An image's guest, or Debian, is told all that its scripts
 * need, before it has looked at its disk, networks and folders: so it is the same for all images.
 *
 * <p>If nothing that the guest writes outlives the VM, that ends when the command's status is
 * known.
 */
public final class PrebootedGuest {
    /** One string of a program's arguments may have 128 KiB. */
    private static final int LONGEST = 40_000;

    /** Leaves the command where init looks for it, or runs it. The shell counts itself. */
    private static final String RUN =
            """
            printf '%s\\n' "$1" >/etc/queztl/command
            SHLVL=$((SHLVL - 1)) exec sh /etc/queztl/command
            """;

    private static final String LEAVE =
            """
            [ -z "$2" ] || printf '%s\\n' "$1" >/etc/queztl/command
            echo "$3" >/etc/queztl/terminal
            """;

    /** The part of its time that a run which is over waits until its guest is kept for others. */
    private static final int KEEPING = 2;

    /** How much longer it waits if the guest is written, and only has to reach the host's disk. */
    private static final Duration SYNCING = Duration.ofSeconds(30);

    private final VirtualMachine machine;
    private final GuestAgent agent;
    private final StatusPort status;
    private final GuestProgram program;

    /** What the program reads, and its end; null for the stock guest. */
    private final byte @Nullable [] particulars;

    /** Nothing that it writes outlives the VM. */
    private final boolean forgets;

    private final CompletableFuture<Void> begun = new CompletableFuture<>();
    private final long started = System.nanoTime();
    private @Nullable Thread thread;
    private @Nullable BootCache warmStart;

    /**
     * The guest of a VM that is built, but does not run yet.
     *
     * @param spec which {@link #fits}
     * @param attachment where its streams are
     * @param particulars what a guest with a disk is to be told; null for the stock guest
     * @param kept its disk is there for the next run
     */
    public PrebootedGuest(
            VirtualMachine machine,
            GuestAgent agent,
            StatusPort status,
            VmSpec spec,
            StdioMode attachment,
            byte @Nullable [] particulars,
            boolean kept) {
        this.machine = machine;
        this.agent = agent;
        this.status = status;
        this.particulars = particulars;
        forgets = !kept && forgets(spec);
        if (particulars != null) {
            agent.early();
            program =
                    GuestProgram.script(
                            spec.guest() instanceof Guest.Debian
                                    ? "cd / && exec cpio -i -d -u"
                                    : "exec cat >/etc/queztl/environment");
            return;
        }
        String command = spec.guest() instanceof Guest.Stock stock ? stock.exec() : null;
        String line = command == null ? "" : command;
        List<String> words = new ArrayList<>(List.of("sh", "-c"));
        if (attachment.piped()) {
            words.addAll(List.of(RUN, "sh", line));
        } else {
            String given = command == null ? "" : "1";
            words.addAll(List.of(LEAVE, "sh", line, given, settings(attachment.terminal(spec))));
            // The agent has nothing more to do then.
            agent.command(OutputStream.nullOutputStream(), OutputStream.nullOutputStream());
        }
        program = new GuestProgram(words, List.of(), "", "", null);
    }

    /**
     * The guest of a VM of a pool: its agent waits for the command already.
     *
     * @param spec what was wanted of it
     * @param program the command
     * @param kept its disk is there for the next run
     */
    public PrebootedGuest(
            VirtualMachine machine,
            GuestAgent agent,
            StatusPort status,
            VmSpec spec,
            StdioMode attachment,
            GuestProgram program,
            boolean kept) {
        this.machine = machine;
        this.agent = agent;
        this.status = status;
        this.program = program;
        particulars = null;
        forgets = !kept && forgets(spec);
        if (!attachment.piped()) {
            agent.command(OutputStream.nullOutputStream(), OutputStream.nullOutputStream());
        }
        agent.stood();
    }

    /** Whether a VM's guest can wait for what is its own. */
    public static boolean fits(VmSpec spec) {
        return spec.inspection().isNone()
                && spec.maximum().equals(VmSpec.Maximum.NONE)
                && switch (spec.guest()) {
                    case Guest.Stock stock ->
                            !stock.linux().verbose()
                                    && spec.devices().isEmpty()
                                    && (stock.exec() == null || fits(stock.exec()));
                    case Guest.Image image ->
                            !image.linux().verbose()
                                    && !image.init()
                                    && spec.devices().stream().allMatch(PrebootedGuest::isLater);
                    case Guest.Debian debian ->
                            !debian.linux().verbose()
                                    && DebianGuest.hasOurInit(debian)
                                    && GuestKernel.own(debian.linux()) == null
                                    && spec.devices().stream().allMatch(PrebootedGuest::isLater);
                    default -> false;
                };
    }

    /** Whether the guest does not look at a device before it hears what it is for. */
    private static boolean isLater(DeviceConfig device) {
        return switch (device) {
            case AgentConfig _, DiskConfig _, ShareConfig _ -> true;
            // The driver reads both when it is loaded, so a saved guest would keep those of another
            // VM.
            case NetConfig net ->
                    net.link() instanceof NetConfig.UserLink && net.mac() == null && net.mtu() == 0;
            default -> false;
        };
    }

    private static boolean forgets(VmSpec spec) {
        return !(spec.guest() instanceof Guest.Debian)
                && !(spec.guest() instanceof Guest.Image image && image.persist() != null)
                && spec.devices(DiskConfig.class).isEmpty()
                && spec.devices(ShareConfig.class).isEmpty();
    }

    /** Whether nothing that it writes outlives the VM, which then ends with its command. */
    public boolean forgets() {
        return forgets;
    }

    /** Whether its streams have to wait for what it is told, since that is its command. */
    public boolean holdsStreams() {
        return particulars == null;
    }

    private static boolean fits(String command) {
        return command.length() <= LONGEST
                && command.indexOf('\0') < 0
                && !ByteText.hasBytes(command);
    }

    private static String settings(Terminal.@Nullable Size terminal) {
        return terminal == null
                ? "PIPES= INTERACTIVE="
                : "PIPES= INTERACTIVE=1 ROWS=%d COLUMNS=%d"
                        .formatted(terminal.rows(), terminal.columns());
    }

    /**
     * Has it begin, once it waits. Returns at once.
     *
     * @param keep keeps it for later runs first; null to leave that out
     * @param console what its console has printed
     */
    public void begin(@Nullable BootCache keep, TrackedOutput console) {
        if (forgets) {
            status.whenEnded(machine::switchOff);
        }
        warmStart = keep;
        thread =
                Thread.ofPlatform()
                        .daemon()
                        .name("queztl-command")
                        // The guest would wait for its command for ever.
                        .uncaughtExceptionHandler((failed, e) -> {
                            e.printStackTrace();
                            machine.fail("the guest's command cannot be started: " + e);
                        })
                        .start(() -> {
                            try {
                                if (keep == null || !isAlike(console)) {
                                    tell();
                                } else {
                                    keep.keep(machine, this::tell);
                                }
                            } catch (InterruptedException e) {
                                Thread.currentThread().interrupt();
                            }
                        });
    }

    /** Done when it has been told. */
    public CompletableFuture<Void> begun() {
        return begun;
    }

    /** Waits for the guest; what it has printed by then, the next one would not print again. */
    private boolean isAlike(TrackedOutput console) throws InterruptedException {
        machine.prepareSaving();
        if (particulars != null) {
            agent.awaitEarly();
        } else {
            agent.awaitFirst();
            // The rest of it has to come as far as it comes, too.
            CountDownLatch hears = new CountDownLatch(1);
            status.whenHears(hears::countDown);
            hears.await();
        }
        machine.flush();
        return !console.isUsed();
    }

    private void tell() {
        try {
            if (particulars != null) {
                agent.beginEarly(program, particulars);
            } else {
                agent.begin(program);
                if (DeferredEntrypoint.prepares(program)) {
                    status.whenPrepared(agent::letIn);
                } else {
                    agent.letIn();
                }
            }
            begun.complete(null);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (ControlException e) {
            // Its length was looked at.
            throw new IllegalStateException(e);
        }
    }

    /**
     * After the end of the VM: has it kept, if that takes no longer than it should.
     *
     * @param stopped the user waits for nothing more
     */
    public void end(boolean stopped) throws InterruptedException {
        Thread running = thread;
        Duration patience = Duration.ofNanos(System.nanoTime() - started).dividedBy(KEEPING);
        if (running != null && (stopped || !(running.join(patience) || awaitSync(running)))) {
            running.interrupt();
        }
    }

    /** On a slow disk no short run would ever leave a warm start without this. */
    private boolean awaitSync(Thread running) throws InterruptedException {
        return warmStart != null && warmStart.isWritten() && running.join(SYNCING);
    }
}
