package io.queztl.gpu.opencl;

import io.queztl.gpu.clang.Clang;
import io.queztl.gpu.clang.Toolchain;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A service for programs of the host, which reach it by the guest's driver and a Unix socket. */
final class TestGpu implements AutoCloseable {
    static final long MEMORY = 256 << 20;

    static final Path DRIVER =
            Path.of("../../service/guests/src/main/resources/io/queztl/guests/stock/opencl.so")
                    .toAbsolutePath();

    final OpenClService service;
    private final Path folder;
    private final ServerSocketChannel listener;

    /** What a program has printed. */
    record Output(int status, String text) {}

    TestGpu(OpenClService service, Path folder) throws IOException {
        this.service = service;
        this.folder = folder;
        listener =
                ServerSocketChannel.open(StandardProtocolFamily.UNIX)
                        .bind(UnixDomainSocketAddress.of(folder.resolve("socket")));
        Thread.ofPlatform().daemon().start(this::accept);
    }

    static Clang clang(Path folder) throws IOException {
        Toolchain tools = Toolchain.find(Path.of("/"));
        Prerequisites.require(tools != null, "clang, llvm or llvm-spirv is not installed");
        return new Clang(
                Objects.requireNonNull(tools),
                Files.createTempDirectory(folder, "work"),
                Files.createDirectories(folder.resolve("cache")),
                "1");
    }

    static OpenClService simulator(Path folder, long memory, int timePercent) throws IOException {
        return OpenClService.ofSimulator(
                clang(folder), new OpenClService.Allowance(memory, timePercent), 2, Lenders.NONE);
    }

    private void accept() {
        try {
            while (true) {
                SocketChannel program = listener.accept();
                Thread.ofPlatform().daemon().start(() -> serve(program));
            }
        } catch (IOException e) {
            // It is closed.
        }
    }

    private void serve(SocketChannel program) {
        try (program) {
            SessionPump.serve(
                    service, Channels.newInputStream(program), Channels.newOutputStream(program));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Runs a program that sees this GPU alone. */
    Output run(String... command) throws IOException, InterruptedException {
        return run(null, 600, List.of(command));
    }

    /** Runs a program with the driver of a {@code vendor}, or for null with the guest's. */
    Output run(@Nullable String vendor, int seconds, List<String> command)
            throws IOException, InterruptedException {
        Prerequisites.require(
                Files.isExecutable(Path.of(command.getFirst())),
                command.getFirst() + " is not installed");
        Path output = folder.resolve("output");
        ProcessBuilder builder =
                new ProcessBuilder(command)
                        .directory(folder.toFile())
                        .redirectErrorStream(true)
                        .redirectOutput(output.toFile());
        builder.environment()
                .putAll(
                        Map.of(
                                "OCL_ICD_VENDORS",
                                vendor == null ? DRIVER.toString() : vendor,
                                "QUEZTL_GPU_SOCKET",
                                folder.resolve("socket").toString(),
                                "HOME",
                                folder.toString(),
                                "XDG_CACHE_HOME",
                                folder.toString(),
                                "XDG_DATA_HOME",
                                folder.toString()));
        Process process = builder.start();
        if (!process.waitFor(seconds, TimeUnit.SECONDS)) {
            process.destroyForcibly();
        }
        return new Output(
                process.waitFor(), new String(Files.readAllBytes(output), StandardCharsets.UTF_8));
    }

    @Override
    public void close() throws IOException {
        listener.close();
        service.close();
    }
}
