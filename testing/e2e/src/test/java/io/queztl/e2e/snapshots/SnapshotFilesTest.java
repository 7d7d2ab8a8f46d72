package io.queztl.e2e.snapshots;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.TinyKernel;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** What is said of snapshots and done with their files, as users type it. */
@Timeout(900)
class SnapshotFilesTest extends OwnFoldersFixture {
    /** A guest that does nothing, with a disk, saved as {@code s}. */
    @BeforeEach
    void save() throws Exception {
        Path kernel = TinyKernel.HALT.write(folder);
        String disk = folder.resolve("disk.qcow2").toString();
        own.done("image", "create", disk, "1M");
        own.done("run", "-d", "--name=a", "--memory=16M", "--disk=" + disk, "--kernel=" + kernel);
        own.done("snapshot", "a", "s");
    }

    @Test
    @LongTest
    void inspect_saysWhatTheVmWas() throws Exception {
        assertThat(own.done("snapshot", "inspect", "s").lines())
                .contains("vm: a", "vcpus: 1", "memory: 16M", "cpu: max")
                .anyMatch(line -> line.matches("taken: 20.*Z"))
                .anyMatch(line -> line.matches("device: disk .*disk.qcow2.*"))
                .anyMatch(line -> line.matches("file: disk0.qcow2, \\d+ KiB"));
        assertThat(own.done("snapshot", "inspect", "--json", "s"))
                .startsWith("{\"name\":\"s\",\"version\":1,\"vm\":\"a\",")
                .contains("\"memoryBytes\":16777216", "\"files\":{\"disk0.qcow2\":")
                .hasLineCount(1);
    }

    @Test
    @LongTest
    void check_findsEveryDamagedFile() throws Exception {
        assertThat(own.done("snapshot", "check", "s")).isEmpty();
        Path saved = own.snapshot("s");
        for (String file : List.of("snapshot.json", "state", "memory", "disk0.qcow2")) {
            byte[] good = Files.readAllBytes(saved.resolve(file));
            byte[] bad = good.clone();
            int at =
                    switch (file) {
                        case "memory" -> 0x10_0020; // the kernel's code
                        case "disk0.qcow2" -> 0x1_0004; // its table of refcounts
                        case "state" -> 40;
                        default -> 0;
                    };
            bad[at] ^= 0x10;
            Files.write(saved.resolve(file), bad);
            own.refused(9, file, "snapshot", "check", "s");
            Files.delete(saved.resolve(file));
            own.refused(9, "is missing", "snapshot", "check", "s");
            Files.write(saved.resolve(file), good);
        }
        assertThat(own.done("snapshot", "check", "s")).isEmpty();
    }

    @Test
    void exportedSnapshot_isImportedAndGoesOn() throws Exception {
        String file = folder.resolve("s.tar.zst").toString();
        own.done("snapshot", "export", "s", file);
        // The guest has used some pages of its 16 MiB.
        assertThat(Files.size(Path.of(file))).isLessThan(200_000);
        own.refused(9, "already exists", "snapshot", "export", "s", file);
        own.refused(9, "snapshot 's' already exists", "snapshot", "import", file, "s");
        own.done("snapshot", "rm", "s");
        assertThat(own.done("snapshot", "import", file)).isEqualTo("a-1\n");
        assertThat(own.done("snapshot", "check", "a-1")).isEmpty();
        assertThat(own.done("restore", "-d", "--name=b", "a-1")).isEqualTo("b\n");

        byte[] good = Files.readAllBytes(Path.of(file));
        for (int cut : new int[] {0, 3, 1000, good.length - 100}) {
            Path bad = Files.write(folder.resolve("bad"), Arrays.copyOf(good, cut));
            own.refused(9, "cannot import", "snapshot", "import", bad.toString(), "bad");
        }
        assertThat(own.done("snapshot", "ls", "-q")).isEqualTo("a-1\n");
    }

    @Test
    void importOfWhatHasTheHostsFolders_mustBeAllowed() throws Exception {
        Path kernel = TinyKernel.HALT.write(folder);
        String share = "--share=" + folder + ":x";
        own.done("run", "-d", "--name=c", "--memory=16M", share, "--kernel=" + kernel);
        own.done("snapshot", "c", "c");
        String file = folder.resolve("c.tar.zst").toString();
        own.done("snapshot", "export", "c", file);
        own.refused(9, "use --host-access", "snapshot", "import", file, "d");
        assertThat(own.done("snapshot", "import", "--host-access", file, "d")).isEqualTo("d\n");
    }
}
