package io.queztl;

import io.queztl.QueztlException.Code;
import io.queztl.api.StopOptions;
import io.queztl.api.StreamRequest;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmInfo;
import io.queztl.api.VmRef;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** The stored VM behind a {@link Vm}: its life cycle, and why an operation found it ended. */
final class VmHandle {
    /** Failures that the end of the guest can cause. */
    private static final Set<Code> AFTER_END =
            Set.of(Code.NOT_FOUND, Code.CONFLICT, Code.HOST_FAILURE, Code.GUEST_ENDED);

    /** How long a runner may take from the end of its guest to the record of that. */
    private static final int ENDING_MILLIS = 10_000;

    private static final int POLL_MILLIS = 20;

    /** What remains of a closed VM. */
    private record Remains(@Nullable GuestExit exit, byte[] output) {}

    private final VmHost host;
    private final boolean owned;
    private final String id;
    private volatile String name;
    private volatile @Nullable Remains remains;
    private boolean removed;

    /** A handle on a VM that belongs to this program. */
    VmHandle(VmHost host, VmRef vm) {
        this(host, vm, true);
    }

    VmHandle(VmHost host, VmRef vm, boolean owned) {
        this.host = host;
        this.owned = owned;
        id = vm.key();
        name = vm.name();
    }

    static VmHandle create(VmHost host, VmDefinition definition) {
        return Failures.call(
                () -> new VmHandle(host, host.node().resolve(host.create(definition))));
    }

    /** Creates and starts a VM, and removes it if that fails. */
    static VmHandle run(VmHost host, VmDefinition definition) {
        AtomicReference<@Nullable String> created = new AtomicReference<>();
        try {
            return Failures.call(() -> {
                String name = host.run(definition, created::set);
                return new VmHandle(host, new VmRef(created.get(), name));
            });
        } catch (QueztlException e) {
            String id = created.get();
            if (id == null) {
                throw e;
            }
            VmHandle failed = new VmHandle(host, new VmRef(id, id));
            QueztlException explained = e.code() == Code.GUEST_ENDED ? failed.explain(e) : e;
            try {
                failed.close();
            } catch (QueztlException later) {
                explained.addSuppressed(later);
            }
            throw explained;
        }
    }

    String id() {
        return id;
    }

    boolean isOwned() {
        return owned;
    }

    /** Follows a rename by any front end. */
    String name() {
        info();
        return name;
    }

    /** Returns null if the VM has been removed. */
    @Nullable VmInfo info() {
        VmInfo info =
                remains == null
                        ? Failures.call(() -> Optional.ofNullable(host.node().find(id)))
                                .orElse(null)
                        : null;
        if (info != null) {
            name = info.name();
        }
        return info;
    }

    /** Records a change of the VM in the audit log, under the name that it last had. */
    void audit(String action, String details) {
        host.audit(action, name + " " + details);
    }

    void start() {
        try {
            Failures.run(() -> host.node().start(id, VmHost.NO_PROGRESS));
            audit("vm.start", "");
        } catch (QueztlException e) {
            throw e.code() == Code.GUEST_ENDED || remains != null ? explain(e) : e;
        }
    }

    @Nullable GuestExit exit() {
        Remains closed = remains;
        return closed == null ? exit(info()) : closed.exit;
    }

    private static @Nullable GuestExit exit(@Nullable VmInfo info) {
        return info == null || info.active() || info.status() == null || info.outcome() == null
                ? null
                : new GuestExit(info.status(), info.outcome());
    }

    void awaitEnd() {
        try {
            Failures.run(() -> host.node().await(id));
        } catch (QueztlException e) {
            if (e.code() != Code.NOT_FOUND) {
                throw e;
            }
        }
    }

    InputStream log(boolean follow) {
        Remains closed = remains;
        return closed == null
                ? Failures.call(() ->
                        new ConsoleOutput(
                                host.node().open(id, new StreamRequest.Logs(null, follow))))
                : new ByteArrayInputStream(closed.output);
    }

    String output() {
        return new String(outputBytes(), StandardCharsets.UTF_8);
    }

    private byte[] outputBytes() {
        return Failures.call(() -> {
            try (InputStream in = log(false)) {
                return in.readAllBytes();
            }
        });
    }

    /**
     * Does something that needs a running guest; if the guest has ended, the exception says why.
     */
    <T> T whileRunning(Failures.Call<T> call) {
        try {
            return Failures.call(call);
        } catch (QueztlException e) {
            throw AFTER_END.contains(e.code()) ? explain(e) : e;
        }
    }

    void runWhileRunning(Failures.Action action) {
        whileRunning(() -> {
            action.run();
            return true;
        });
    }

    private QueztlException explain(QueztlException failure) {
        if (remains != null) {
            return new QueztlException(
                    Code.NOT_FOUND, "VM '%s' has been closed.".formatted(name), failure.getCause());
        }
        try {
            GuestExit exit = exit(settled());
            return exit == null ? failure : Failures.guestEnded(name, exit, output(), failure);
        } catch (QueztlException e) {
            failure.addSuppressed(e);
            return failure;
        }
    }

    /** Returns the state of the VM once it is no longer between running and ended. */
    private @Nullable VmInfo settled() {
        VmInfo info = info();
        for (int waited = 0; waited < ENDING_MILLIS && isEnding(info); waited += POLL_MILLIS) {
            Failures.run(() -> Thread.sleep(POLL_MILLIS));
            info = info();
        }
        return info;
    }

    /** A runner whose control socket is gone already looks like one that is starting. */
    private static boolean isEnding(@Nullable VmInfo info) {
        return info != null
                && (info.state().equals("ending") || info.state().equals(VmInfo.STARTING));
    }

    /** An interrupted thread must still be able to clean up. */
    synchronized void close() {
        if (removed || !owned) {
            return;
        }
        boolean interrupted = Thread.interrupted();
        try {
            if (remains == null) {
                remains = stopAndRemember();
            }
            Failures.run(() -> host.remove(id));
            removed = true;
            audit("vm.remove", "");
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private Remains stopAndRemember() {
        try {
            Failures.run(() -> host.node().stop(id, StopOptions.DISCARD));
            return new Remains(exit(), outputBytes());
        } catch (QueztlException e) {
            if (e.code() != Code.NOT_FOUND) {
                throw e;
            }
            return new Remains(null, new byte[0]);
        }
    }
}
