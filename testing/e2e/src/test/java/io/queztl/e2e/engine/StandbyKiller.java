package io.queztl.e2e.engine;

import io.queztl.base.process.ProcessText;
import io.queztl.e2e.daemon.RunningDaemon;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Random;

/**
 * A fault that no client may notice: the engine's standby runner is killed during a round of steps.
 *
 * @param runtimeFolder identifies the processes of the engine
 */
record StandbyKiller(Path runtimeFolder, Random random) {

    private static final int ONE_ROUND_IN = 8;

    /** A start has its fork within this time. */
    private static final int LONGEST_DELAY_MILLIS = 200;

    /** A younger process may be a fork that is about to become a container's runner. */
    private static final Duration LEAST_AGE = Duration.ofSeconds(3);

    /** Returns whether it has killed one. */
    boolean maybeKill() throws InterruptedException {
        if (random.nextInt(ONE_ROUND_IN) > 0) {
            return false;
        }
        int delay = random.nextInt(LONGEST_DELAY_MILLIS);
        List<ProcessHandle> standby = ProcessHandle.allProcesses().filter(this::isStandby).toList();
        Thread.sleep(delay);
        standby.forEach(ProcessHandle::destroyForcibly);
        return !standby.isEmpty();
    }

    private boolean isStandby(ProcessHandle process) {
        Instant latest = Instant.now().minus(LEAST_AGE);
        return RunningDaemon.isStandby(process)
                && runtimeFolder
                        .toString()
                        .equals(ProcessText.environment(process).get("XDG_RUNTIME_DIR"))
                && process.info().startInstant().filter(latest::isAfter).isPresent();
    }
}
