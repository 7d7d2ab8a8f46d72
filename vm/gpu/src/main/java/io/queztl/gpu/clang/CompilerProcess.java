package io.queztl.gpu.clang;

import io.queztl.gpu.clang.BuildMessage.Action;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * {@link Clang} in another process, so that a runner needs no access to the cache of builds, which
 * all VMs share.
 */
public final class CompilerProcess implements OpenClCompiler {
    private static final int START_SECONDS = 120;
    private static final int EXIT_SECONDS = 5;

    private final Process process;
    private final DataInputStream in;
    private final DataOutputStream out;

    private CompilerProcess(Process process) {
        this.process = process;
        in = new DataInputStream(process.getInputStream());
        out = new DataOutputStream(process.getOutputStream());
    }

    /**
     * Starts the process, and waits until it is ready.
     *
     * @param server runs a {@link CompilerServer} on its standard streams
     */
    public static CompilerProcess start(ProcessBuilder server, Toolchain tools) throws IOException {
        Process process = server.redirectError(ProcessBuilder.Redirect.DISCARD).start();
        CompilerProcess compiler = new CompilerProcess(process);
        CompletableFuture<Void> limit =
                CompletableFuture.runAsync(
                        process::destroyForcibly,
                        CompletableFuture.delayedExecutor(START_SECONDS, TimeUnit.SECONDS));
        BuildMessage first =
                new BuildMessage()
                        .add(tools.usr().toString())
                        .add(Integer.toString(tools.version()))
                        .add(tools.programs().toString())
                        .add(tools.header().toString());
        try {
            String problem = compiler.call(first).takeText();
            if (!problem.isEmpty()) {
                throw new IOException(problem);
            }
            return compiler;
        } catch (IOException e) {
            compiler.close();
            throw e;
        } finally {
            limit.cancel(false);
        }
    }

    @Override
    public Build compile(Source source) {
        return build(request(Action.COMPILE).add(source));
    }

    @Override
    public Build preprocess(Source source) {
        return build(request(Action.PREPROCESS).add(source));
    }

    @Override
    public Build link(List<byte[]> objects, boolean library) {
        BuildMessage request = request(library ? Action.LINK_LIBRARY : Action.LINK);
        objects.forEach(request::add);
        return build(request);
    }

    private static BuildMessage request(Action action) {
        return new BuildMessage().add(action.name());
    }

    private Build build(BuildMessage request) {
        try {
            return call(request).takeBuild();
        } catch (IOException e) {
            return Build.failed("error: the host cannot compile: %s\n".formatted(e.getMessage()));
        }
    }

    private synchronized BuildMessage call(BuildMessage request) throws IOException {
        try {
            request.write(out);
            return BuildMessage.read(in);
        } catch (IOException e) {
            throw new IOException("the compiler's process has ended", e);
        }
    }

    @Override
    public void close() {
        try {
            out.close();
            if (process.waitFor(EXIT_SECONDS, TimeUnit.SECONDS)) {
                return;
            }
        } catch (IOException e) {
            // The process has closed its input.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        process.destroyForcibly();
    }
}
