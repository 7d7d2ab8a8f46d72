package io.queztl.limits;

import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.junit.jupiter.api.extension.AnnotatedElementContext;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.io.TempDirDeletionStrategy;

/**
 * Deletes every {@code @TempDir}, as {@code junit-platform.properties} says. Some processes rightly
 * outlive a test's last command and write to its folder, such as the helper that stores a VM's
 * translations. If one gets in the way, it is ended, and the deletion starts again.
 */
public final class TempDirDeletion implements TempDirDeletionStrategy {
    private static final int TRIES = 5;

    /** JUnit warns of each symbolic link that leaves the folder. A field keeps the level set. */
    private static final Logger LINK_WARNINGS = Logger.getLogger(Standard.class.getName());

    static {
        LINK_WARNINGS.setLevel(Level.SEVERE);
    }

    @Override
    public DeletionResult delete(
            Path folder, AnnotatedElementContext element, ExtensionContext context)
            throws IOException {
        DeletionResult result = Standard.INSTANCE.delete(folder, element, context);
        for (int tries = 1; tries < TRIES && !result.isSuccessful(); tries++) {
            List<ProcessHandle> writers = TestProcesses.naming(folder);
            for (ProcessHandle each : writers) {
                System.err.printf(
                        "Ending a process that still uses %s: %s%n",
                        folder, TestProcesses.commandLine(each));
                each.destroyForcibly();
            }
            await("the end of the processes that use " + folder)
                    .until(() ->
                            TestProcesses.naming(folder).stream().noneMatch(writers::contains));
            result = Standard.INSTANCE.delete(folder, element, context);
        }
        return result;
    }
}
