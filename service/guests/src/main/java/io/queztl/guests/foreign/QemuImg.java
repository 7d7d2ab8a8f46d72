package io.queztl.guests.foreign;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.json.JsonObject;
import io.queztl.base.process.HostProgram;
import io.queztl.base.process.ShutdownHook;
import io.queztl.linux.ConfinedStart;
import io.queztl.linux.DurableFiles;
import io.queztl.vmm.config.ForeignFormat;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Converts an untrusted disk with the host's qemu-img. The program can read only that file and the
 * system's libraries, can write only the result, and has no sockets.
 */
final class QemuImg {
    private static final List<String> SYSTEM =
            List.of(
                    "/lib",
                    "/lib64",
                    "/usr/lib",
                    "/usr/lib64",
                    "/etc/ld.so.cache",
                    "/dev/null",
                    "/dev/urandom");
    private static final int INFO_SECONDS = 300;

    private static final int CONVERT_SECONDS = 24 * 3600;

    private static final int MAX_OUTPUT = 1 << 20;
    private static final int VMDK_MAGIC = 0x4b444d56; // KDMV
    private static final int VMDK_CAPACITY = 12;

    private final Path program;
    private final Path source;
    private final Path target;

    private QemuImg(Path program, Path source, Path target) {
        this.program = program;
        this.source = source;
        this.target = target;
    }

    /** Writes a disk as a new qcow2 file. */
    static void convert(Home home, Path source, ForeignFormat format, Path target)
            throws IOException, InterruptedException {
        if (format == ForeignFormat.VMDK) {
            requireOwnData(source);
        }
        if (!(HostProgram.find("qemu-img", home) instanceof Path program)) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot convert a %s disk without qemu-img; install the package qemu-utils."
                            .formatted(format));
        }
        QemuImg tool =
                new QemuImg(
                        program.toRealPath(),
                        source.toRealPath(),
                        Files.createFile(target).toAbsolutePath());
        String facts =
                tool.run(
                        INFO_SECONDS,
                        "info",
                        "--output=json",
                        "-f",
                        format.extension(),
                        tool.source.toString());
        if (JsonObject.parseDocument(facts.getBytes(StandardCharsets.UTF_8)).get("backing-filename")
                != null) {
            throw new IOException(
                    "it has only the changes to another disk; merge its snapshots first");
        }
        tool.run(
                CONVERT_SECONDS,
                "convert",
                "-f",
                format.extension(),
                "-O",
                "qcow2",
                tool.source.toString(),
                tool.target.toString());
        DurableFiles.sync(target);
    }

    /** Other kinds of VMDK are a list of further files. */
    private static void requireOwnData(Path vmdk) throws IOException {
        try (InputStream in = Files.newInputStream(vmdk)) {
            ByteBuffer header =
                    ByteBuffer.wrap(
                            Arrays.copyOf(in.readNBytes(VMDK_CAPACITY + 8), VMDK_CAPACITY + 8));
            if (header.getInt(0) != VMDK_MAGIC || header.getLong(VMDK_CAPACITY) == 0) {
                throw new IOException(
                        "it is damaged, or only names other files; import its -flat.vmdk, or make one file of it with 'qemu-img convert'");
            }
        }
    }

    private String run(int seconds, String... arguments) throws IOException, InterruptedException {
        Path log = target.resolveSibling(".qemu-img");
        Process process = start(Files.write(log, new byte[0]), arguments);
        try (ShutdownHook _ = ShutdownHook.add("queztl-qemu-img-end", () -> kill(process))) {
            if (!process.waitFor(seconds, TimeUnit.SECONDS)) {
                throw new IOException("qemu-img has not finished in %d s".formatted(seconds));
            }
            try (InputStream in = Files.newInputStream(log)) {
                String output = new String(in.readNBytes(MAX_OUTPUT), StandardCharsets.UTF_8);
                if (process.exitValue() != 0) {
                    String line =
                            output.lines().findFirst().orElse("status " + process.exitValue());
                    throw new IOException(
                            "qemu-img has failed: "
                                    + ForeignVm.shown(
                                            line.replace(" '" + source + "'", "")
                                                    .replace("qemu-img: ", "")));
                }
                return output.substring(Math.max(0, output.indexOf('{')));
            }
        } finally {
            kill(process);
            Files.deleteIfExists(log);
        }
    }

    /**
     * The confined thread could not read the start time by which its {@code Process} checks the id.
     */
    private static void kill(Process process) {
        ProcessHandle.of(process.pid())
                .filter(_ -> process.isAlive())
                .ifPresent(ProcessHandle::destroyForcibly);
    }

    private Process start(Path log, String... arguments) throws IOException {
        List<Path> readable = new ArrayList<>(SYSTEM.stream().map(Path::of).toList());
        // A program outside /usr has its own libraries, and the JDK starts programs by a helper.
        readable.addAll(
                List.of(
                        program,
                        program.resolveSibling("../lib"),
                        Path.of(System.getProperty("java.home"), "lib"),
                        source,
                        target));
        ProcessBuilder builder = new ProcessBuilder(program.toString());
        builder.command().addAll(List.of(arguments));
        builder.redirectInput(new File("/dev/null"))
                .redirectErrorStream(true)
                .redirectOutput(log.toFile())
                .environment()
                .clear();
        return ConfinedStart.of(
                builder, readable, List.of(target, log, Path.of("/dev/null")), "qemu-img");
    }
}
