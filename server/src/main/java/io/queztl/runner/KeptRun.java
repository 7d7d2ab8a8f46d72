package io.queztl.runner;

import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.DebugLog;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.Progress;
import io.queztl.node.Launcher;
import io.queztl.node.PoolClient;
import io.queztl.store.vm.OutputLog;
import io.queztl.store.vm.PendingFiles;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.store.vm.VmMetadata;
import io.queztl.store.vm.VmRun;
import io.queztl.store.vm.VmStore;
import io.queztl.vmm.builder.Outcome;
import java.io.IOException;
import java.nio.file.Path;
import java.util.OptionalInt;
import java.util.concurrent.Callable;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * {@code queztl run -d} in the background: a VM that is there also when it does not run, for the
 * first time or once more.
 */
public final class KeptRun {
    private KeptRun() {}

    /**
     * What {@link Launcher#start(HostIo, StoredVm)} has another process do, without the library for
     * command lines; null if the words say something else.
     */
    public static @Nullable Callable<Integer> again(HostIo io, String... words) {
        String id = Launcher.vm();
        if (id == null || words.length != 4 || !words[2].equals("--spec")) {
            return null;
        }
        return () -> {
            VmSpec spec = VmSpecJson.read(Path.of(words[3]));
            HostIo streams = Launcher.streams(io, spec.interactive());
            return again(id, spec, streams, new Progress(streams));
        };
    }

    private static int again(String id, VmSpec wanted, HostIo io, Consumer<String> progress)
            throws IOException, InterruptedException {
        StoredVm vm = VmStore.of(Home.current()).get(id);
        VmSpec spec = PendingFiles.addTo(wanted.named(vm.title()), vm);
        return run(
                vm,
                false,
                io,
                (streams, h) ->
                        new VmRunner(Home.current(), spec, streams, new StartReport(progress, h))
                                .persistent(h));
    }

    /**
     * Runs it.
     *
     * @param wanted what is wanted of it
     * @param facts what else is kept of it, if it is new
     * @param health how it is to be asked then whether it is well; null if it is not
     * @return the exit status
     */
    public static int run(
            VmSpec wanted,
            VmMetadata facts,
            @Nullable HealthCheckSpec health,
            HostIo io,
            Consumer<String> progress)
            throws IOException, InterruptedException {
        String again = Launcher.vm();
        if (again != null) {
            return again(again, wanted, io, progress);
        }
        StoredVm vm =
                VmStore.of(Home.current()).create(facts, VmSpecJson.write(wanted.named(null)));
        return run(
                vm,
                true,
                io,
                (streams, h) ->
                        new VmRunner(Home.current(), wanted, streams, new StartReport(progress, h))
                                .persistent(h)
                                .healthCheck(health));
    }

    /**
     * Has a VM of a pool be a new one, from the process in the foreground.
     *
     * @return the status, 0 if it runs; empty if none can be
     */
    public static OptionalInt fromPool(
            VmSpec wanted, VmMetadata facts, @Nullable HealthCheckSpec health, HostIo io)
            throws IOException {
        if (!PoolClient.waits(wanted)) {
            return OptionalInt.empty();
        }
        VmStore store = VmStore.of(Home.current());
        StoredVm vm = store.create(facts, VmSpecJson.write(wanted.named(null)));
        OptionalInt status = OptionalInt.empty();
        try {
            status = Launcher.fromPool(io, vm, wanted, health);
            return status;
        } finally {
            if (status.orElse(ExitStatus.INTERNAL) != ExitStatus.OK) {
                store.remove(vm);
            }
        }
    }

    /**
     * The same for a VM that is in the store.
     *
     * @param first whether it has never been started
     * @param sessions makes its session, with the streams that its command is to have
     */
    public static int run(
            StoredVm vm, boolean first, HostIo io, BiFunction<HostIo, VmLock, VmRunner> sessions)
            throws IOException, InterruptedException {
        boolean[] started = new boolean[1];
        try (VmLock hold = VmLock.take(vm);
                OutputLog output = OutputLog.of(vm)) {
            HostIo streams = output == null ? io : output.streams(io);
            try {
                return sessions.apply(streams, hold)
                        .run(ending -> {
                            int status = RunEnd.status(ending, io);
                            hold.ended(
                                    status,
                                    ending.outOfMemory()
                                            ? VmRun.OUT_OF_MEMORY
                                            : words(ending.outcome()),
                                    ending.commanded() && ending.status().isPresent());
                            if (ending.status().isPresent()) {
                                unpacked(vm);
                            }
                            return status;
                        });
            } catch (CommandException e) {
                hold.failed(e.code().exitStatus());
                throw e;
            } catch (IOException | RuntimeException e) {
                hold.failed(ExitStatus.INTERNAL);
                throw e;
            } finally {
                started[0] = hold.isStarted();
            }
        } finally {
            if (first && !started[0]) {
                // There is no VM that could not be started at all.
                VmStore.of(Home.current()).remove(vm);
            }
        }
    }

    /** What was put into a VM before its start, its guest has unpacked before its command. */
    private static void unpacked(StoredVm vm) {
        try {
            PendingFiles.done(vm);
        } catch (IOException e) {
            // The next start unpacks it once more.
            DebugLog.ended(KeptRun.class, "files for a VM", e);
        }
    }

    private static String words(Outcome outcome) {
        return switch (outcome) {
            case Outcome.PoweredOff _ -> "powered off";
            case Outcome.Stopped _ -> "stopped";
            case Outcome.DebugExit _ -> "debug exit";
            case Outcome.Reset _ -> "reset itself";
            case Outcome.Panicked _ -> "kernel panicked";
            case Outcome.WatchdogExpired _ -> "watchdog expired";
            case Outcome.Crashed _ -> "crashed";
            case Outcome.NoRoom _ -> "no room for a disk";
            case Outcome.Failed _ -> "error in Queztl";
        };
    }
}
