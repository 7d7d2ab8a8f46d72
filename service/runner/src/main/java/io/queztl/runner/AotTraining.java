package io.queztl.runner;

import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.files.Home;
import io.queztl.base.process.QueztlProgram;
import io.queztl.runner.start.BootCache;
import io.queztl.runner.start.BuiltVm;
import io.queztl.runner.start.GuestHandoff;
import io.queztl.runner.start.StartContext;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The last steps of a training run: a run that the JVM records for the AOT cache, which the
 * launcher script {@code queztl} then builds.
 */
public final class AotTraining {
    private AotTraining() {}

    /** Whether this process is a training run. */
    public static boolean isRecording() {
        return QueztlProgram.isTraining();
    }

    /** Loads classes, and those nested in them, that the training run does not use itself. */
    public static void load(Class<?>... classes) {
        for (Class<?> each : classes) {
            Class<?>[] _ = each.getNestMembers();
        }
    }

    /** Exercises the code of warm starts and restores, then marks the recording as usable. */
    static void complete(StartContext context, BuiltVm built) {
        GuestHandoff handoff = built.handoff();
        BootCache cache = handoff == null ? null : handoff.saveTo();
        if (cache != null) {
            Home home = context.home();
            VmSpecJson.read(VmSpecJson.write(context.spec(), home), "this run", home);
            context.factory().rehearseRestore(built.config(), cache);
        }
        try {
            Files.createFile(Path.of(System.getProperty(QueztlProgram.TRAINING)));
        } catch (IOException e) {
            // A later training run records again.
        }
    }
}
