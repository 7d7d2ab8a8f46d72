package io.queztl.gpu.clang;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What the compiler can see of the host, and its cache. */
class ClangTest {
    @TempDir Path folder = Path.of("");

    private static Toolchain tools() {
        Toolchain tools = Toolchain.find(Path.of("/"));
        Prerequisites.require(tools != null, "clang, llvm or llvm-spirv is not installed");
        return Objects.requireNonNull(tools);
    }

    private Path newFolder() throws IOException {
        return Files.createTempDirectory(folder, "");
    }

    private static Source source(String text, String options) {
        return new Source(
                BuildOptions.parse(options),
                "/work",
                text.getBytes(StandardCharsets.UTF_8),
                new TreeMap<>(),
                new TreeSet<>());
    }

    @Test
    void include_namesTheGuestsFile_neverTheHosts() throws IOException {
        Path secret = Files.writeString(folder.resolve("a b.h"), "#error the host's");
        try (Clang clang = new Clang(tools(), newFolder(), newFolder(), "1")) {
            Source source = source("#define NAME \"%s\"\n#include NAME\n".formatted(secret), "");
            assertThat(clang.compile(source).needed()).containsExactly(secret.toString());
            source.absent().add(secret.toString());
            assertThat(clang.compile(source).log()).contains("program.cl:2:", "file not found");
            source.absent().clear();
            source.files()
                    .put(secret.toString(), "#error the guest's".getBytes(StandardCharsets.UTF_8));
            assertThat(clang.compile(source).log()).contains("the guest's");
        }
    }

    /** Without the map of paths, as after an exploit of clang. */
    @Test
    void confinedProgram_neitherReadsNorWritesTheUsersFiles() throws IOException {
        Path secret = Files.writeString(folder.resolve("secret.c"), "secret");
        Path work = newFolder();
        Path clang = tools().program("clang");
        try (ConfinedShell shell = new ConfinedShell(tools(), work)) {
            Path own = Files.writeString(work.resolve("own.c"), "own");
            assertThat(shell.run(clang, List.of("-cc1", "-E", own.toString())).succeeded())
                    .isTrue();
            assertThat(shell.run(clang, List.of("-cc1", "-E", secret.toString())).succeeded())
                    .isFalse();
            assertThat(shell.output()).isEmptyFile();
            for (Path target : List.of(secret, work.resolve("new"))) {
                assertThat(
                                shell.run(
                                                clang,
                                                List.of(
                                                        "-cc1",
                                                        "-E",
                                                        own.toString(),
                                                        "-o",
                                                        target.toString()))
                                        .log())
                        .contains("Permission denied");
            }
            assertThat(secret).hasContent("secret");
        }
    }

    @Test
    void optionsOfClangItself_areRefused() {
        for (String option :
                List.of(
                        "-load x.so",
                        "@file",
                        "-Xclang",
                        "-include a.h",
                        "-o x",
                        "-D",
                        "-cl-std=CL2.0")) {
            assertThatThrownBy(() -> BuildOptions.parse(option))
                    .isInstanceOf(IllegalArgumentException.class);
        }
        assertThat(BuildOptions.parse("-D A(x)=#x -I \"a b\" -DS=\\\"s\\\" -g"))
                .isEqualTo(new BuildOptions(List.of("-DA(x)=#x", "-DS=\"s\""), List.of("a b")));
    }

    @Test
    void forgedRequestOfARunner_reachesNeitherClangNorTheCache() throws IOException {
        Path cache = newFolder();
        try (Clang clang = new Clang(tools(), newFolder(), cache, "1")) {
            for (String flag : List.of("-load", "-DA\0-DB", "-DA\n-load")) {
                assertThat(CompilerServer.build(clang, request(flag)).log())
                        .contains("the host cannot compile");
            }
            assertThat(CompilerServer.build(clang, new BuildMessage()).hasFailed()).isTrue();
            assertThat(cache).isEmptyDirectory();
            assertThat(CompilerServer.build(clang, request("-DA")).code()).isNotEmpty();
            assertThat(cache).isNotEmptyDirectory();
        }
    }

    private static BuildMessage request(String flag) {
        BuildOptions options = new BuildOptions(List.of(flag), List.of());
        return new BuildMessage()
                .add("COMPILE")
                .add(new Source(options, "/", new byte[0], new TreeMap<>(), new TreeSet<>()));
    }

    @Test
    void secondBuild_needsNoCompiler_unlessTheCacheIsDamaged() throws IOException {
        Path cache = newFolder();
        Source source = source("kernel void k(global int *x) { *x = N; }", "-DN=1");
        Clang clang = new Clang(tools(), newFolder(), cache, "1");
        byte[] object = clang.compile(source).code();
        clang.close();
        assertThat(clang.compile(source).code()).isNotEmpty().isEqualTo(object);
        try (Stream<Path> files = Files.list(cache)) {
            Files.write(files.findFirst().orElseThrow(), new byte[1], StandardOpenOption.APPEND);
        }
        assertThat(clang.compile(source).log()).contains("the host cannot compile");
    }
}
