package io.queztl.gpu.clang;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.concurrent.Semaphore;

/**
 * The far end of a {@link CompilerProcess}. It trusts only the first message, which is sent before
 * the guest runs: a runner can have nothing compiled that its guest could not ask for.
 */
public final class CompilerServer {
    private CompilerServer() {}

    /**
     * Serves requests until the input ends.
     *
     * @param work an empty folder for this process alone
     * @param cache the folder of results
     * @param version Queztl's version, which is part of every key in the cache
     */
    public static void serve(
            InputStream input, OutputStream output, Path work, Path cache, String version)
            throws IOException, InterruptedException {
        DataInputStream in = new DataInputStream(input);
        DataOutputStream out = new DataOutputStream(output);
        BuildMessage first = BuildMessage.read(in);
        Toolchain tools =
                new Toolchain(
                        Path.of(first.takeText()),
                        Integer.parseInt(first.takeText()),
                        Path.of(first.takeText()),
                        Path.of(first.takeText()));
        Clang clang;
        try {
            clang = new Clang(tools, work, cache, version);
        } catch (IOException e) {
            new BuildMessage().add(String.valueOf(e.getMessage())).write(out);
            return;
        }
        try (clang) {
            new BuildMessage().add("").write(out);
            Semaphore idle = new Semaphore(1);
            while (true) {
                BuildMessage request = BuildMessage.read(in);
                idle.acquire();
                // This thread goes on reading, so that the runner's end also ends its build.
                Thread.ofPlatform().daemon().start(() -> reply(build(clang, request), out, idle));
            }
        } catch (EOFException e) {
            // The VM has ended.
        }
    }

    private static void reply(Build build, DataOutputStream out, Semaphore idle) {
        try {
            new BuildMessage().add(build).write(out);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } finally {
            idle.release();
        }
    }

    static Build build(Clang clang, BuildMessage request) {
        try {
            return switch (BuildMessage.Action.valueOf(request.takeText())) {
                case COMPILE -> clang.compile(request.takeSource());
                case PREPROCESS -> clang.preprocess(request.takeSource());
                case LINK -> clang.link(request.rest(), false);
                case LINK_LIBRARY -> clang.link(request.rest(), true);
            };
        } catch (RuntimeException | VirtualMachineError e) {
            return Build.failed("error: the host cannot compile: %s\n".formatted(e));
        }
    }
}
