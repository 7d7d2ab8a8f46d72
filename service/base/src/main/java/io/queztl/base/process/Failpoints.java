package io.queztl.base.process;

import io.queztl.base.files.Home;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.OwnProcess;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Lets a test hold a process at a named step, in order to kill a party or cancel exactly there.
 * Without the variable {@code QUEZTL_FAILPOINTS}, which names a folder, it does nothing.
 */
public final class Failpoints {
    private static final int POLL_MILLIS = 20;

    private Failpoints() {}

    /**
     * Waits while the folder has a file with the step's name, and meanwhile shows this process's id
     * in the file {@code STEP.reached}. An interrupt ends the wait and remains pending.
     */
    public static void reach(Home home, String step) {
        String folder = home.environment().get("QUEZTL_FAILPOINTS");
        if (folder == null || !Files.exists(Path.of(folder, step))) {
            return;
        }
        try {
            DurableFiles.writeUnsynced(
                    Path.of(folder, step + ".reached"), Long.toString(OwnProcess.pid()));
            while (Files.exists(Path.of(folder, step))) {
                Thread.sleep(POLL_MILLIS);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
