package io.queztl.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.daemon.OwnDaemon;
import io.queztl.e2e.docker.DockerFixture;
import io.queztl.runner.ExitStatus;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** Damaged and busy entries of the stores, as the command line and Docker's clients see them. */
class DamagedStoresTest extends DockerFixture {
    @Test
    @OwnDaemon // which logs the damage as errors
    void damagedEntries_areListedBlockNothingAndCanBeRemoved() throws Exception {
        done("create", "--name", "good", image);
        done("create", "--name", "bad", image);
        done("volume", "create", "bad");
        done("network", "create", "bad");
        done("commit", "good", "bad");
        Path data = folder.resolve("queztl");
        Files.writeString(data.resolve("vms/names/bad/vm.json"), "");
        Files.writeString(data.resolve("vms/names/bad/spec.json"), "{\"version\":");
        Files.writeString(data.resolve("vms/names/bad/container.json"), "\0\0");
        Files.delete(data.resolve("volumes/bad/volume.json"));
        Files.writeString(data.resolve("networks/bad.json"), "{\"version\":2}");
        try (var images = Files.newDirectoryStream(data.resolve("images"), "sha256-*")) {
            for (Path home : images) {
                Files.writeString(home.resolve("config.json"), "");
            }
        }

        assertThat(own.done("ps", "-a")).containsPattern("bad +- damaged").contains("good");
        assertThat(own.done("volume", "ls")).containsPattern("bad .*damaged");
        assertThat(own.done("network", "ls")).containsPattern("bad +damaged");
        assertThat(own.done("image", "ls")).containsPattern("bad:latest +damaged");
        own.refused(ExitStatus.HOST, "is damaged", "start", "bad");
        assertThat(done("ps", "-a", "--format", "{{.Names}} {{.State}}"))
                .isEqualTo("good created\nbad dead\n");
        String damaged = "label=io.queztl.damaged";
        assertThat(done("volume", "ls", "-q", "-f", "name=bad")).isEqualTo("bad\n");
        assertThat(done("network", "ls", "-q", "-f", damaged)).hasLineCount(1);
        assertThat(done("images", "-f", damaged)).contains("bad");

        done("network", "create", "other");
        done("commit", "--change", "LABEL spare=yes", "good", "spare");
        done("network", "prune", "-f");
        done("volume", "prune", "-f");
        done("image", "prune", "-a", "-f", "--filter", "label=spare");
        assertThat(done("network", "ls")).as("the damaged VM may need it").contains("other");
        assertThat(done("images")).contains("spare");
        done("rm", "bad");
        assertThat(done("network", "prune", "-f")).contains("other");
        assertThat(done("image", "prune", "-a", "-f", "--filter", "label=spare")).contains("spare");
        done("volume", "rm", "bad");
        done("network", "rm", "bad");
        done("rmi", "bad");
        assertThat(done("ps", "-a", "--format", "{{.Names}}")).isEqualTo("good\n");
        assertThat(done("images", "-q", "-f", damaged)).isEmpty();
        assertThat(data.resolve("volumes/bad")).doesNotExist();
        assertThat(data.resolve("networks/bad.json")).doesNotExist();
    }

    @Test
    @LongTest
    void restoredVm_keepsItsVolumeAndItsSnapshotShowsDiskDamage() throws Exception {
        own.done("volume", "create", "v");
        own.done("run", "-d", "--name", "a", "-v", "v:/v", image, "sleep", "1d");
        own.done("snapshot", "a", "s");
        own.done("rm", "-f", "a");
        own.done("restore", "-d", "--name", "b", "s");
        own.refused(ExitStatus.REFUSED, "in use", "volume", "rm", "v");
        assertThat(own.done("volume", "prune", "-f")).isEmpty();

        own.done("snapshot", "check", "s");
        // The base is a link to the image, which other tests share.
        Path disk = own.snapshot("s").resolve("disk0.qcow2");
        byte[] bytes = Files.readAllBytes(disk);
        bytes[4000] ^= 1; // in the header's cluster, where no table is
        Files.write(disk, bytes);
        own.refused(ExitStatus.IMAGE, "checksum is wrong", "snapshot", "check", "s");
    }
}
