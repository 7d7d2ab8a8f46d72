package io.queztl.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** The benchmark's own C program, compiled with the host's gcc and linked statically. */
final class GuestProgram {
    private static final List<String> SOURCES =
            List.of("bench.h", "main.c", "integer.c", "floating.c", "system.c");

    private GuestProgram() {}

    /** The base instruction set, whatever the host's gcc prefers. */
    private static final List<String> X86_64 = List.of("-march=x86-64");

    /** For i386, of the kind that Debian's programs are for. */
    private static final List<String> I386 = List.of("-m32", "-march=i686");

    /**
     * Compiles it.
     *
     * @param folder where sources and program go
     * @throws IOException if there is no gcc or no static libc, with what gcc said
     */
    static Path compile(Path folder) throws IOException, InterruptedException {
        return compile(folder, "bench", X86_64);
    }

    /**
     * Compiles it as 32-bit code.
     *
     * @throws IOException if gcc cannot do that, with what it said
     */
    static Path compile32(Path folder) throws IOException, InterruptedException {
        return compile(folder, "bench32", I386);
    }

    /** Compiles a program of one source file, {@code NAME.c}. */
    static Path compileSingle(Path folder, String name) throws IOException, InterruptedException {
        Path source = Files.write(folder.resolve(name + ".c"), GuestImage.resource(name + ".c"));
        Path target = folder.resolve(name);
        Tool.run(
                List.of(
                        "gcc",
                        "-O2",
                        "-march=x86-64",
                        "-static",
                        "-o",
                        target.toString(),
                        source.toString()));
        return target;
    }

    private static Path compile(Path folder, String name, List<String> architecture)
            throws IOException, InterruptedException {
        Path target = folder.resolve(name);
        List<String> command = new ArrayList<>();
        command.addAll(List.of("gcc", "-O2", "-mtune=generic", "-static"));
        command.addAll(architecture);
        command.addAll(List.of("-o", target.toString()));
        for (String source : SOURCES) {
            Path file = folder.resolve(source);
            Files.write(file, GuestImage.resource(source));
            if (source.endsWith(".c")) {
                command.add(file.toString());
            }
        }
        command.add("-lm");
        Tool.run(command);
        return target;
    }
}
