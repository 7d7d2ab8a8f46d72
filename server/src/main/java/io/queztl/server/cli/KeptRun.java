package io.queztl.server.cli;

import io.queztl.server.CommandException;
import io.queztl.server.DebugLog;
import io.queztl.server.ExitStatus;
import io.queztl.server.detached.StoredVm;
import io.queztl.server.detached.VmFacts;
import io.queztl.server.detached.VmHold;
import io.queztl.server.detached.VmRun;
import io.queztl.server.detached.VmStore;
import io.queztl.server.image.HealthOrder;
import io.queztl.server.process.HostIo;
import io.queztl.server.process.Progress;
import io.queztl.server.vm.Background;
import io.queztl.server.vm.OutputLog;
import io.queztl.server.vm.PendingFiles;
import io.queztl.server.vm.PoolClient;
import io.queztl.server.vm.Session;
import io.queztl.server.vm.VmSpec;
import io.queztl.server.vm.VmSpecJson;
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
final class KeptRun {
    private KeptRun() {}

    /**
     * What {@link Background#start(HostIo, StoredVm)} has another process do, without the library
     * for command lines; null if the words say something else.
     */
    static @Nullable Callable<Integer> again(HostIo io, String... words) {
        String id = Background.vm();
        if (id == null || words.length != 4 || !words[2].equals("--spec")) {
            return null;
        }
        return () -> {
            VmSpec spec = VmSpecJson.read(Path.of(words[3]));
            HostIo streams = Background.streams(io, spec.interactive());
            return again(id, spec, streams, new Progress(streams));
        };
    }

    private static int again(String id, VmSpec wanted, HostIo io, Consumer<String> progress)
            throws IOException, InterruptedException {
        StoredVm vm = VmStore.of(System.getenv()).get(id);
        VmSpec spec = PendingFiles.addTo(wanted.named(vm.title()), vm);
        return run(vm, false, io, (streams, h) -> new Session(spec, streams, progress, h));
    }

    /**
     * Runs it.
     *
     * @param wanted what is wanted of it
     * @param facts what else is kept of it, if it is new
     * @param health how it is to be asked then whether it is well; null if it is not
     * @return the exit status
     */
    static int run(
            VmSpec wanted,
            VmFacts facts,
            @Nullable HealthOrder health,
            HostIo io,
            Consumer<String> progress)
            throws IOException, InterruptedException {
        String again = Background.vm();
        if (again != null) {
            return again(again, wanted, io, progress);
        }
        StoredVm vm =
                VmStore.of(System.getenv()).create(facts, VmSpecJson.write(wanted.named(null)));
        return run(
                vm,
                true,
                io,
                (streams, h) -> new Session(wanted, streams, progress, h).asking(health));
    }

    /**
     * Has a VM of a pool be a new one, from the process in the foreground.
     *
     * @return the status, 0 if it runs; empty if none can be
     */
    static OptionalInt fromPool(
            VmSpec wanted, VmFacts facts, @Nullable HealthOrder health, HostIo io)
            throws IOException {
        if (!PoolClient.waits(wanted)) {
            return OptionalInt.empty();
        }
        VmStore store = VmStore.of(System.getenv());
        StoredVm vm = store.create(facts, VmSpecJson.write(wanted.named(null)));
        OptionalInt status = OptionalInt.empty();
        try {
            status = Background.fromPool(io, vm, wanted, health);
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
    static int run(
            StoredVm vm, boolean first, HostIo io, BiFunction<HostIo, VmHold, Session> sessions)
            throws IOException, InterruptedException {
        boolean[] started = new boolean[1];
        try (VmHold hold = VmHold.take(vm);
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
                hold.failed(e.status());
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
                VmStore.of(System.getenv()).remove(vm);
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
