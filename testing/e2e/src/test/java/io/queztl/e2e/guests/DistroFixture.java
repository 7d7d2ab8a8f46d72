package io.queztl.e2e.guests;

import io.queztl.e2e.support.OwnFolders;
import java.nio.file.Path;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** Gives each test a mirror of the distributions, and a user of it. */
abstract class DistroFixture {
    @TempDir Path folder = Path.of("");
    OwnFolders own = new OwnFolders(folder);
    private @Nullable DistroMirror mirror;

    @BeforeEach
    void startMirror() throws Exception {
        mirror = new DistroMirror(folder);
        own = mirror.user();
    }

    DistroMirror mirror() {
        return Objects.requireNonNull(mirror);
    }

    @AfterEach
    void stopAll() throws Exception {
        OwnFolders.endProcesses(folder);
        if (mirror != null) {
            mirror.stop();
        }
    }
}
