package io.queztl.store.backup;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.backup.BackupPlace;
import io.queztl.base.files.Home;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What counts as progress, with a script in restic's place. */
class ResticTest {
    @TempDir Path folder = Path.of("");

    /** Ends the work at its first progress after the start, or after some waits. */
    private static final class Watcher implements Pulse {
        private int waits;
        private boolean started;

        Watcher(int waits) {
            this.waits = waits;
        }

        @Override
        public void beat() throws IOException {
            if (started) {
                throw new IOException("progress");
            }
            started = true;
        }

        @Override
        public void idle() throws IOException {
            if (--waits == 0) {
                throw new IOException("no progress");
            }
        }
    }

    private void run(String script, int waits) throws IOException {
        Path program = Files.writeString(folder.resolve("restic"), "#!/bin/sh\n" + script + "\n");
        Files.setPosixFilePermissions(program, PosixFilePermissions.fromString("rwx------"));
        Home home = new Home(Map.of("PATH", folder + ":/usr/bin:/bin"));
        new Restic(
                        new BackupPlace("restic:/none", Map.of()),
                        home,
                        folder,
                        true,
                        new Watcher(waits))
                .run(Duration.ofMinutes(5), null, List.of("prune"));
    }

    @Test
    void resticThatHangs_makesNoProgress() {
        assertThatThrownBy(() -> run("exec sleep 999", 3)).hasMessage("no progress");
    }

    @Test
    void resticThatTransfersData_makesProgress() {
        assertThatThrownBy(() -> run("head -c 1000000 /dev/zero; exec sleep 999", 200))
                .hasMessage("progress");
    }
}
