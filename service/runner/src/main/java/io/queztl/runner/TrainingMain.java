package io.queztl.runner;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.ProcessLog;
import java.io.IOException;

/**
 * The training run for the AOT cache of runners that start from a program's class path, where the
 * command line is not available: the smallest VM with the devices that the library gives a guest.
 */
public final class TrainingMain {
    private static final long MEMORY_BYTES = 128L << 20;

    private TrainingMain() {}

    /** Runs the VM, and exits with its status. There are no arguments. */
    public static void main(String[] arguments) throws IOException, InterruptedException {
        CrashHandler.install();
        Home home = new Home(System.getenv());
        ProcessLog.readLevel(home);
        ProcessLog.ofService(null);
        VmRunner.prepare();
        Guest guest = new Guest.Stock("true", new Guest.Linux(null, false, false, false));
        VmSpec spec = VmSpec.builder(guest).memoryBytes(MEMORY_BYTES).userNetwork().agent().build();
        RunnerMain.rehearse(home, VmDefinition.of(spec));
        HostIo io = new HostIo(System.in, System.out, System.err, null, true);
        System.exit(
                new VmRunner(home, spec, io, RunListener.NONE).run(end -> RunEnd.status(end, io)));
    }
}
