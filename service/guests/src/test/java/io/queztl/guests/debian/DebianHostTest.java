package io.queztl.guests.debian;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.Home;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DebianHostTest {
    @Test
    void otherArchitecture_needsAnEmulator(@TempDir Path formats) throws IOException {
        assertThat(DebianHost.problem("amd64", formats)).isNull();
        assertThat(DebianHost.problem("aarch64", formats)).contains("aarch64", "qemu-user-static");
        assertThat(DebianHost.problem("aarch64", formats.resolve("none"))).isNotNull();
        Files.createFile(formats.resolve("qemu-x86_64"));
        assertThat(DebianHost.problem("aarch64", formats)).isNull();
    }

    @Test
    void ordinaryUser_needsMappersRangesAndANamespace(@TempDir Path folder) throws Exception {
        Home home = new Home(Map.of("PATH", folder.toString()));
        List<String> user = List.of("me", "1000");
        assertThat(DebianHost.namespaceProblem(home, folder, user))
                .contains("newuidmap is missing");
        for (String program : List.of("newuidmap", "newgidmap", "unshare")) {
            Path file = Files.writeString(folder.resolve(program), "#!/bin/sh\nexit 1\n");
            assertThat(file.toFile().setExecutable(true)).isTrue();
        }
        Files.writeString(folder.resolve("subuid"), "other:100000:65536\nme:200000:10\n");
        assertThat(DebianHost.namespaceProblem(home, folder, user)).contains("subuid has no range");
        Files.writeString(folder.resolve("subuid"), "me:200000:65536\n");
        assertThat(DebianHost.namespaceProblem(home, folder, user)).contains("subgid has no range");
        Files.writeString(folder.resolve("subgid"), "1000:200000:65536\n");
        assertThat(DebianHost.namespaceProblem(home, folder, user))
                .contains("allow user namespaces");
        Files.writeString(folder.resolve("unshare"), "#!/bin/sh\n");
        assertThat(DebianHost.namespaceProblem(home, folder, user)).isNull();
    }
}
