package io.queztl.daemon;

import io.queztl.base.files.Home;
import io.queztl.base.files.KvmVerdict;
import io.queztl.base.process.QueztlProgram;
import io.queztl.linux.Log;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** Says on an appliance's screen whether VMs run under KVM by default. One thread uses it. */
final class KvmStatus {
    private static final Duration PATIENCE = Duration.ofMinutes(5);
    private static final String SOFTWARE = "no, VMs run on the software CPU: ";

    private final Home home;
    private final Path device;
    private final Thread test;

    KvmStatus(Home home) {
        this(home, Path.of("/dev/kvm"), () -> runSelfTest(home));
    }

    /**
     * @param selfTest leaves a {@link KvmVerdict}; it runs at most once, on a thread of its own
     */
    KvmStatus(Home home, Path device, Runnable selfTest) {
        this.home = home;
        this.device = device;
        test = Thread.ofPlatform().daemon().name("queztl-kvm-test").unstarted(selfTest);
    }

    /** Returns the present answer without waiting; a guest that fails under KVM can change it. */
    String text() {
        String choice = home.environment().getOrDefault("QUEZTL_ACCEL", "");
        if (choice.equals("software")) {
            return SOFTWARE + "QUEZTL_ACCEL is 'software'.";
        }
        if (!Files.isWritable(device)) {
            return "no, so guests are slow; enable VT-x or SVM in the firmware";
        }
        if (!KvmVerdict.exists(home)) {
            if (test.getState() == Thread.State.NEW) {
                test.start();
            }
            return "not tested yet";
        }
        String trouble = KvmVerdict.trouble(home);
        if (trouble == null) {
            return "yes";
        }
        return (choice.equals("kvm") ? "required by QUEZTL_ACCEL, but " : SOFTWARE) + trouble;
    }

    private static void runSelfTest(Home home) {
        try {
            Process runner =
                    QueztlProgram.kvmTest(home)
                            .redirectOutput(Redirect.DISCARD)
                            .redirectError(Redirect.INHERIT)
                            .start();
            try {
                boolean _ = runner.waitFor(PATIENCE);
            } finally {
                runner.destroyForcibly();
            }
        } catch (IOException e) {
            Log.warn(KvmStatus.class, "cannot start KVM's self-test: " + e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
