package io.queztl.e2e.storage;

import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** An RBD disk on a host without librbd. {@link RbdTest} has what needs Ceph. */
class MissingLibrbdTest {
    @Test
    void run_namesThePackage(@TempDir Path folder) throws Exception {
        // The loader gives up at an empty file, even if the host has the library.
        Files.createFile(folder.resolve("librbd.so.1"));
        List<String> launcher =
                new ArrayList<>(
                        List.of(
                                "/usr/bin/env",
                                "LD_LIBRARY_PATH=" + folder,
                                "CEPH_CONF=" + folder.resolve("none")));
        launcher.addAll(Queztl.command());
        new OwnFolders(folder, launcher)
                .refused(
                        4,
                        "install the package librbd1",
                        "run",
                        "--disk",
                        "rbd:pool/image",
                        "--exec",
                        "true");
    }
}
