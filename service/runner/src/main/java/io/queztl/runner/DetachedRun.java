package io.queztl.runner;

import io.queztl.api.LaunchRequest;
import io.queztl.api.LogMark;
import io.queztl.api.VmDefinition;
import io.queztl.api.migration.ReceiveRequest;
import io.queztl.api.migration.TargetCheck;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.devices.net.user.ClosingSockets;
import io.queztl.linux.Log;
import io.queztl.linux.Terminal;
import io.queztl.runner.anchor.AnchorProcess;
import io.queztl.runner.migration.TargetAccelerator;
import io.queztl.store.vm.LogWriter;
import io.queztl.store.vm.VmStore;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Clock;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.jspecify.annotations.Nullable;

/**
 * Runs the VM of a {@link LaunchRequest} in the background, in a new runner or in a pool worker.
 * The standard error of this process must be the VM's log.
 */
public final class DetachedRun {
    private DetachedRun() {}

    /** Runs the VM to its end, and returns the exit status for this process. */
    public static int run(
            Home home, LaunchRequest request, EventChannel channel, RunnerFactory runners) {
        Path file = Objects.requireNonNull(request.log());
        LogWriter log = new LogWriter(new FileOutputStream(FileDescriptor.err), Clock.systemUTC());
        // Any other log is a temporary file for now.
        if (request.id() != null && request.migration() == null) {
            log.mark(file);
        }
        LaunchReporter reporter = new LaunchReporter(home, request, file, log, channel);
        Log.setDebug(request.debug());
        Log.writeTo(reporter::log);
        HostIo io =
                new HostIo(
                        request.vm().spec().interactive()
                                ? new EndlessInput()
                                : InputStream.nullInputStream(),
                        log.stream(LogMark.Source.OUTPUT),
                        new PrintStream(
                                new StartupErrors(reporter, log), true, StandardCharsets.UTF_8),
                        null,
                        true,
                        log.stream(LogMark.Source.ERRORS));
        try {
            Terminal.leaveSession();
            if (request.parent() != null) {
                exitWith(request.parent(), home, request.id());
            }
            int status = run(home, request, io, reporter, runners);
            if (!log.retry()) {
                Log.recordPrinted(
                        "the end of the output is lost, because the log could not be written.");
            }
            reporter.exited(status);
            if (reporter.anchor() instanceof AnchorProcess anchor) {
                anchor.await();
            }
            ClosingSockets.awaitDelivered();
            return status;
        } catch (IOException | InterruptedException | RuntimeException e) {
            CommandException failure = Failures.classify(e);
            // A restart policy has no terminal: the log of a VM that has run tells why it stopped.
            if (reporter.hasStarted() || file.toFile().length() > 0) {
                new PrintStream(log.stream(LogMark.Source.MESSAGE), true, StandardCharsets.UTF_8)
                        .println("queztl: " + failure.getMessage());
            }
            reporter.failed(failure);
            return failure.code().exitStatus();
        }
    }

    private static int run(
            Home home,
            LaunchRequest request,
            HostIo io,
            LaunchReporter listener,
            RunnerFactory runners)
            throws IOException, InterruptedException {
        VmDefinition vm = request.vm();
        if (request.migration() instanceof TargetCheck check) {
            TargetAccelerator.check(home, String.valueOf(vm.spec().name()), check);
            return ExitStatus.OK;
        }
        if (request.migration() instanceof ReceiveRequest receive) {
            return IncomingRun.run(home, request, receive, io, listener);
        }
        if (request.id() != null) {
            return PersistentRun.run(VmStore.of(home).get(request.id()), vm, io, listener, runners);
        }
        return runners.create(vm.spec(), io, listener, null)
                .healthCheck(vm.effectiveHealth())
                .run(ending -> RunEnd.status(ending, io));
    }

    private static void exitWith(long parent, Home home, @Nullable String id) {
        ProcessHandle.of(parent)
                .map(ProcessHandle::onExit)
                .orElseGet(() -> CompletableFuture.completedFuture(null))
                .thenRun(() -> {
                    try {
                        if (id != null) {
                            // It counts as a stop, so that no daemon applies the restart policy.
                            VmStore store = VmStore.of(home);
                            store.change(store.get(id), metadata -> metadata.wanted(false));
                        }
                    } finally {
                        System.exit(ExitStatus.TERMINATED);
                    }
                });
    }

    /** The input of an interactive VM: it has no data, and no end. */
    private static final class EndlessInput extends InputStream {
        @Override
        public int read() {
            try {
                new CountDownLatch(1).await();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
            return -1;
        }
    }
}
