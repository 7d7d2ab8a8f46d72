package io.queztl.gpu.clang;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Folders that imitate the distributions' layouts. */
class ToolchainTest {
    @TempDir Path root = Path.of("");

    private Path add(String name) throws IOException {
        Path file = root.resolve("usr/" + name);
        Files.createDirectories(file.getParent());
        assertThat(Files.createFile(file).toFile().setExecutable(true)).isTrue();
        return file;
    }

    private void install(String programs, String headers) throws IOException {
        Path clang = add(programs + "/clang-18");
        Files.createSymbolicLink(clang.resolveSibling("clang"), clang);
        for (String name : List.of("opt", "llvm-link")) {
            add(programs + "/" + name);
        }
        add(headers + "/include/opencl-c-base.h");
    }

    @ParameterizedTest
    @CsvSource({
        "lib/llvm-18/bin, lib/llvm-18/lib/clang/18.1.8, bin/llvm-spirv-18",
        "lib/llvm18/bin, lib/llvm18/lib/clang/18, lib/llvm18/bin/llvm-spirv",
        "lib64/llvm18/bin, lib/clang/18, lib64/llvm18/bin/llvm-spirv",
        "bin, lib/clang/18, bin/llvm-spirv"
    })
    void completeInstallation_isFound(String programs, String headers, String translator)
            throws IOException {
        install(programs, headers);
        assertThat(Toolchain.find(root)).isNull();
        Path file = add(translator);
        Toolchain tools = Objects.requireNonNull(Toolchain.find(root));
        assertThat(tools.version()).isEqualTo(18);
        assertThat(tools.translator()).isEqualTo(file);
        assertThat(tools.programs()).isEqualTo(root.resolve("usr/" + programs));
    }

    @Test
    void headersOfAnotherVersion_areNotPairedWithTheDefaultClang() throws IOException {
        install("bin", "lib/clang/15");
        add("bin/llvm-spirv");
        assertThat(Toolchain.find(root)).isNull();
    }
}
