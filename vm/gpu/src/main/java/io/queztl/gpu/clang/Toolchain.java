package io.queztl.gpu.clang;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * LLVM's programs, where Debian's packages put them.
 *
 * @param usr the folder {@code /usr}, or that of unpacked packages
 * @param version LLVM's major version
 * @param header the types and constants of OpenCL C
 */
public record Toolchain(Path usr, int version, Path header) {
    /** The versions that are looked for, in order of preference. */
    public static final List<Integer> VERSIONS = List.of(15, 19, 18, 17, 16, 14);

    /** Returns the toolchain below a root folder, or null if none is complete. */
    public static @Nullable Toolchain find(Path root) {
        Path usr = root.resolve("usr");
        for (int version : VERSIONS) {
            Path headers = usr.resolve("lib/llvm-%d/lib/clang".formatted(version));
            try (DirectoryStream<Path> releases = Files.newDirectoryStream(headers)) {
                for (Path release : releases) {
                    Toolchain tools =
                            new Toolchain(usr, version, release.resolve("include/opencl-c-base.h"));
                    if (tools.isComplete()) {
                        return tools;
                    }
                }
            } catch (IOException e) {
                // That version is not installed.
            }
        }
        return null;
    }

    private boolean isComplete() {
        return Files.isReadable(header)
                && List.of(program("clang"), program("llvm-link"), program("opt"), translator())
                        .stream()
                        .allMatch(Files::isExecutable);
    }

    Path program(String name) {
        return usr.resolve("lib/llvm-%d/bin/%s".formatted(version, name));
    }

    Path translator() {
        return usr.resolve("bin/llvm-spirv-" + version);
    }

    /** The folder of the programs' shared libraries. */
    Path libraries() {
        return usr.resolve("lib/x86_64-linux-gnu");
    }

    /** Changes when the programs do. */
    String identity() throws IOException {
        Path clang = program("clang");
        return "%d %d %s".formatted(version, Files.size(clang), Files.getLastModifiedTime(clang));
    }
}
