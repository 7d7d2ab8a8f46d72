package io.queztl.e2e.support;

import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** Has VMs, snapshots and disks in a folder of each test's own, and ends what runs there. */
public abstract class OwnFoldersFixture {
    @TempDir public Path folder = Path.of("");
    public OwnFolders own = new OwnFolders(folder);

    @BeforeEach
    void useFolder() {
        own = new OwnFolders(folder);
    }

    @AfterEach
    void stopAll() throws Exception {
        own.stopAll();
    }
}
