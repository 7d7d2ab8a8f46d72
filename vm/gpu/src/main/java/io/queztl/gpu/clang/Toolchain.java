package io.queztl.gpu.clang;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * LLVM's programs, where a distribution's packages put them.
 *
 * @param usr the folder {@code /usr}, or that of unpacked packages
 * @param version LLVM's major version
 * @param programs the folder of clang and LLVM's tools
 * @param header the types and constants of OpenCL C
 */
public record Toolchain(Path usr, int version, Path programs, Path header) {
    /** The versions that are looked for, in order of preference. */
    public static final List<Integer> VERSIONS = List.of(15, 19, 18, 17, 16, 14);

    /** Below {@code /usr}: Debian's, Arch's and Alpine's, Fedora's, and a host's default LLVM. */
    private static final List<String> PREFIXES =
            List.of("lib/llvm-%d", "lib/llvm%d", "lib64/llvm%d", "");

    /** Returns the toolchain below a root folder, or null if none is complete. */
    public static @Nullable Toolchain find(Path root) {
        Path usr = root.resolve("usr");
        for (int version : VERSIONS) {
            for (String pattern : PREFIXES) {
                Path prefix = usr.resolve(pattern.formatted(version));
                // Fedora keeps the headers of all versions in /usr/lib/clang.
                for (Path base : List.of(prefix, usr)) {
                    Toolchain tools = find(usr, version, prefix, base.resolve("lib/clang"));
                    if (tools != null && (!prefix.equals(usr) || tools.isDefault())) {
                        return tools;
                    }
                }
            }
        }
        return null;
    }

    private static @Nullable Toolchain find(Path usr, int version, Path prefix, Path headers) {
        try (DirectoryStream<Path> releases =
                Files.newDirectoryStream(headers, "{%1$d,%1$d.*}".formatted(version))) {
            for (Path release : releases) {
                Toolchain tools =
                        new Toolchain(
                                usr,
                                version,
                                prefix.resolve("bin"),
                                release.resolve("include/opencl-c-base.h"));
                if (tools.isComplete()) {
                    return tools;
                }
            }
        } catch (IOException e) {
            // That version is not installed.
        }
        return null;
    }

    /** Whether the plain name {@code clang} is a link to this version's program. */
    private boolean isDefault() {
        try {
            return Files.isSameFile(program("clang"), program("clang-" + version));
        } catch (IOException e) {
            return false;
        }
    }

    private boolean isComplete() {
        return Files.isReadable(header) && executables().stream().allMatch(Files::isExecutable);
    }

    /** All programs that a build runs. */
    List<Path> executables() {
        return List.of(program("clang"), program("llvm-link"), program("opt"), translator());
    }

    Path program(String name) {
        return programs.resolve(name);
    }

    Path translator() {
        Path debians = usr.resolve("bin/llvm-spirv-" + version);
        return Files.exists(debians) ? debians : program("llvm-spirv");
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
