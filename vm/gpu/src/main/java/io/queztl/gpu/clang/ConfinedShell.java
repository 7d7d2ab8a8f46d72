package io.queztl.gpu.clang;

import io.queztl.linux.ConfinedStart;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.Writer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * A shell that runs the toolchain's programs, one at a time. It starts with the VM, whose process
 * cannot start programs later. It can read the system's programs and libraries and its own folder,
 * and write two files there.
 */
final class ConfinedShell implements AutoCloseable {
    /** Ten minutes of CPU time, 4 GiB of memory, files of 256 MiB, and no further processes. */
    private static final String SCRIPT =
            """
            while read -r program; do
                (
                    ulimit -t 600; ulimit -v 4194304; ulimit -f 524288; ulimit -c 0
                    ulimit -u 0 2>/dev/null || ulimit -p 0
                    exec "$program" @arguments
                ) </dev/null >output 2>log
                echo $?
            done
            """;

    private static final List<String> SYSTEM =
            List.of(
                    "/bin/sh",
                    "/lib",
                    "/lib64",
                    "/usr/lib",
                    "/usr/lib64",
                    "/etc/ld.so.cache",
                    "/dev/null");

    private static final int MAX_LOG = 256 << 10;
    private static final int SIGNALLED = 128;

    private final Path folder;
    private final Process process;
    private final Writer commands;
    private final BufferedReader statuses;

    /** What a program did; its standard output is in {@link #output}. */
    record Result(boolean succeeded, String log) {}

    /**
     * Starts the shell in an empty folder.
     *
     * @throws IOException if the host cannot confine it
     */
    ConfinedShell(Toolchain tools, Path folder) throws IOException {
        this.folder = folder;
        List<Path> readable = new ArrayList<>(SYSTEM.stream().map(Path::of).toList());
        readable.addAll(List.of(tools.usr().resolve("lib"), tools.header(), folder));
        readable.addAll(tools.executables());
        // The JDK starts programs by a helper of its own.
        readable.add(Path.of(System.getProperty("java.home"), "lib"));
        List<Path> writable =
                List.of(
                        Files.createFile(output()),
                        Files.createFile(folder.resolve("log")),
                        Path.of("/dev/null"));
        ProcessBuilder builder =
                new ProcessBuilder("/bin/sh", "-c", SCRIPT).directory(folder.toFile());
        builder.redirectError(ProcessBuilder.Redirect.DISCARD).environment().clear();
        builder.environment().put("LD_LIBRARY_PATH", tools.libraries().toString());
        process = ConfinedStart.of(builder, readable, writable, "the compiler");
        commands = process.outputWriter();
        statuses = process.inputReader();
    }

    /** The standard output of the last program. */
    Path output() {
        return folder.resolve("output");
    }

    /** Runs a program of LLVM, which takes its arguments from a file. */
    Result run(Path program, List<String> arguments) throws IOException {
        Files.write(
                folder.resolve("arguments"),
                arguments.stream().map(ConfinedShell::quoted).toList());
        commands.write(program + "\n");
        commands.flush();
        String status = statuses.readLine();
        if (status == null || !status.matches("\\d{1,3}")) {
            throw new IOException("the compiler's process has ended");
        }
        try (InputStream in = Files.newInputStream(folder.resolve("log"))) {
            String log = new String(in.readNBytes(MAX_LOG), StandardCharsets.UTF_8);
            int signal = Integer.parseInt(status) - SIGNALLED;
            if (signal > 0) {
                log +=
                        "error: %s was ended by signal %d; it may have reached its limit of time or memory\n"
                                .formatted(program.getFileName(), signal);
            }
            return new Result(status.equals("0"), log);
        }
    }

    /** Quotes text for a response file, and for YAML. */
    static String quoted(String text) {
        return '"' + text.replace("\\", "\\\\").replace("\"", "\\\"") + '"';
    }

    @Override
    public void close() {
        // The confined thread could not read the start time that identifies the shell.
        ProcessHandle.of(process.pid())
                .filter(_ -> process.isAlive())
                .ifPresent(shell -> {
                    List<ProcessHandle> programs = shell.children().toList();
                    shell.destroyForcibly();
                    programs.forEach(ProcessHandle::destroyForcibly);
                });
        process.destroy();
    }
}
