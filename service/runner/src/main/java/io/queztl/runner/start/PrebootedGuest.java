package io.queztl.runner.start;

import io.queztl.api.control.ControlException;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.guests.distro.DistroSeed;
import io.queztl.linux.Log;
import io.queztl.linux.Terminal;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.agent.GuestProgram;
import io.queztl.runner.boot.DeferredEntrypoint;
import io.queztl.runner.console.StdioMode;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.ShareConfig;
import java.io.OutputStream;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A guest whose boot is the same for every run: its init starts the agent without a program, and
 * then waits for a {@link GuestHandoff}. That moment can be saved in the {@link BootCache}.
 *
 * <p>The stock guest without devices receives its command. With devices it receives the settings
 * for its scripts, as an image's guest and Debian do, before it has looked at its disks, networks
 * and shares. A guest that is waiting at its entrypoint receives the image's command.
 *
 * <p>If nothing that the guest writes outlives the VM, the VM is switched off as soon as the
 * command's exit status is known.
 */
public final class PrebootedGuest {
    /** Stores the command where init looks for it, and runs it. The shell increments SHLVL. */
    private static final String RUN =
            """
            printf '%s\\n' "$1" >/etc/queztl/command
            SHLVL=$((SHLVL - 1)) exec sh /etc/queztl/command
            """;

    /** Stores the command and the terminal's settings, for init to run it on the console. */
    private static final String STORE =
            """
            [ -z "$2" ] || printf '%s\\n' "$1" >/etc/queztl/command
            echo "$3" >/etc/queztl/terminal
            """;

    /** A finished run waits for its guest to be cached for its own duration divided by this. */
    private static final int CACHE_WAIT_DIVISOR = 2;

    /** A short container is over before its guest is written, and each would try again. */
    private static final Duration LEAST_DETACHED_WAIT = Duration.ofSeconds(3);

    /** The extra wait if the guest is written and only has to be synced to the host's disk. */
    private static final Duration SYNC_WAIT = Duration.ofSeconds(30);

    private final BuiltVm built;
    private final GuestAgent agent;
    private final GuestProgram program;

    /** The standard input of {@link #program}; null if that is the guest's command. */
    private final byte @Nullable [] settings;

    private final @Nullable BootCache saveTo;
    private final boolean disposable;
    private final boolean stock;
    private final boolean distro;
    private final boolean detached;
    private final CompletableFuture<Void> handedOff = new CompletableFuture<>();
    private final long started = System.nanoTime();
    private @Nullable Thread thread;

    /**
     * Prepares the agent of a VM that is not running yet for the handoff.
     *
     * @param persistent whether the VM's disk outlives the run
     * @return null if the guest is not pre-booted
     */
    public static @Nullable PrebootedGuest of(
            BuiltVm built, VmSpec spec, StdioMode stdio, boolean persistent) {
        GuestHandoff handoff = built.handoff();
        GuestAgent agent = built.agent();
        return handoff == null || agent == null
                ? null
                : new PrebootedGuest(built, agent, handoff, spec, stdio, persistent);
    }

    private PrebootedGuest(
            BuiltVm built,
            GuestAgent agent,
            GuestHandoff handoff,
            VmSpec spec,
            StdioMode stdio,
            boolean persistent) {
        this.built = built;
        this.agent = agent;
        settings = handoff.settings();
        saveTo = handoff.saveTo();
        detached = stdio.detached() && handoff.entrypoint() != null;
        disposable = !persistent && leavesNothing(spec);
        stock = spec.guest() instanceof Guest.Stock;
        distro = spec.guest() instanceof Guest.Distro;
        if (distro) {
            agent.expectLongBoot();
        }
        if (settings != null) {
            agent.expectEarly();
            program =
                    GuestProgram.script(
                            switch (spec.guest()) {
                                case Guest.Debian _ -> "cd / && exec cpio -i -d -u";
                                case Guest.Distro _ -> DistroSeed.RECEIVER;
                                default -> "exec cat >/etc/queztl/environment";
                            });
            return;
        }
        if (!stdio.piped()) {
            // The command uses the console, so the agent has no output to carry.
            agent.command(OutputStream.nullOutputStream(), OutputStream.nullOutputStream());
        }
        GuestProgram entrypoint = handoff.entrypoint();
        if (entrypoint != null) {
            agent.blockClients();
        }
        program = entrypoint != null ? entrypoint : stockProgram(spec, stdio);
    }

    private static GuestProgram stockProgram(VmSpec spec, StdioMode stdio) {
        String command = spec.guest() instanceof Guest.Stock stock ? stock.exec() : null;
        String line = command == null ? "" : command;
        String given = command == null ? "" : "1";
        List<String> arguments =
                stdio.piped()
                        ? List.of("sh", "-c", RUN, "sh", line)
                        : List.of("sh", "-c", STORE, "sh", line, given, terminal(spec, stdio));
        return new GuestProgram(arguments, List.of(), "", "", null);
    }

    private static String terminal(VmSpec spec, StdioMode stdio) {
        Terminal.Size size = stdio.terminal(spec);
        return size == null
                ? "PIPES= INTERACTIVE="
                : "PIPES= INTERACTIVE=1 ROWS=%d COLUMNS=%d".formatted(size.rows(), size.columns());
    }

    private static boolean leavesNothing(VmSpec spec) {
        return !(spec.guest() instanceof Guest.Debian || spec.guest() instanceof Guest.Distro)
                && !(spec.guest() instanceof Guest.Image image && image.persist() != null)
                && spec.devices(DiskConfig.class).isEmpty()
                && spec.devices(ShareConfig.class).isEmpty();
    }

    /** Whether nothing that the guest writes outlives the VM, which then ends with its command. */
    public boolean isDisposable() {
        return disposable;
    }

    /**
     * Whether input must wait for the handoff: that is the guest's command, or the input would be
     * cached.
     */
    public boolean holdsInput() {
        return settings == null || stock || distro && saveTo != null;
    }

    /** Completes when the handoff has been sent. */
    public CompletableFuture<Void> handedOff() {
        return handedOff;
    }

    /** In the background: waits for the guest, caches it if requested, and sends the handoff. */
    public void start() {
        VirtualMachine machine = built.vm();
        if (disposable) {
            built.status().whenEnded(machine::switchOff);
        }
        thread =
                Thread.ofPlatform()
                        .daemon()
                        .name("queztl-command")
                        // Otherwise the guest would wait for its command forever.
                        .uncaughtExceptionHandler((failed, e) -> {
                            Log.error(
                                    PrebootedGuest.class,
                                    "the hand-off to the guest has met a bug; please report it.",
                                    e);
                            machine.fail("cannot start the guest's command: " + e);
                        })
                        .start(this::cacheAndSend);
    }

    private void cacheAndSend() {
        try {
            if (saveTo == null) {
                send();
            } else if (awaitCacheable()) {
                saveTo.save(built.vm(), this::send);
            } else {
                saveTo.renounce();
                send();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Waits until the guest is pre-booted. Returns false if it has printed anything, since a
     * restored guest would not print that again. A distribution's boot messages are not missed, nor
     * a kernel's warnings about the host's CPU.
     */
    private boolean awaitCacheable() throws InterruptedException {
        built.vm().prepareSaving();
        if (built.vm().isBare()) {
            await(built.status()::whenWaiting);
        } else if (settings != null) {
            agent.awaitEarly();
        } else {
            agent.awaitFirst();
            // The rest of init must have reached its idle state, too.
            await(built.status()::whenListening);
        }
        built.vm().flush();
        return distro || !built.console().isUsed();
    }

    /** Waits for a report of the guest. */
    private static void await(Consumer<Runnable> report) throws InterruptedException {
        CountDownLatch seen = new CountDownLatch(1);
        report.accept(seen::countDown);
        seen.await();
    }

    private void send() {
        try {
            if (built.vm().isBare()) {
                built.vm().revealDevices();
                built.vm().second().receive(new byte[] {'\n'});
                agent.refreshFirst();
            }
            if (settings != null) {
                agent.startEarly(program, settings);
            } else {
                agent.startCommand(program);
                if (DeferredEntrypoint.hasSetup(program)) {
                    built.status().whenPrepared(agent::admitClients);
                } else {
                    agent.admitClients();
                }
            }
            handedOff.complete(null);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (ControlException e) {
            // The program's length has been checked.
            throw new IllegalStateException(e);
        }
    }

    /**
     * After the VM has ended: waits a limited time for the cache entry to be written.
     *
     * @param stopped whether the user stopped the VM, and so does not want to wait
     */
    public void awaitCached(boolean stopped) throws InterruptedException {
        Thread running = thread;
        Duration limit = Duration.ofNanos((System.nanoTime() - started) / CACHE_WAIT_DIVISOR);
        if (detached && limit.compareTo(LEAST_DETACHED_WAIT) < 0) {
            limit = LEAST_DETACHED_WAIT;
        }
        // A guest that ended before its handoff was not saved.
        if (running != null
                && (stopped
                        || distro && !handedOff.isDone()
                        || !(running.join(limit) || awaitSync(running)))) {
            running.interrupt();
        }
    }

    /** Without this, no short run on a slow disk would ever leave a cache entry. */
    private boolean awaitSync(Thread running) throws InterruptedException {
        return saveTo != null && saveTo.isWritten() && running.join(SYNC_WAIT);
    }
}
