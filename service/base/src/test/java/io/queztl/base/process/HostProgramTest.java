package io.queztl.base.process;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.Home;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HostProgramTest {
    @Test
    void programOfANode_isFoundOnItsPathAndSeesOnlyItsEnvironment(@TempDir Path folder)
            throws Exception {
        Path program = folder.resolve("node-tool");
        Files.writeString(program, "#!/bin/sh\necho $NODE ${HOME-unset}\n");
        assertThat(program.toFile().setExecutable(true)).isTrue();
        Home home = new Home(Map.of("PATH", folder.toString(), "NODE", "second"));

        Process process = HostProgram.builder(List.of("node-tool"), home).start();

        assertThat(new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
                .isEqualTo("second unset\n");
        assertThat(process.waitFor()).isZero();
    }
}
