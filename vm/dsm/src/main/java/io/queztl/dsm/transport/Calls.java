package io.queztl.dsm.transport;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/** Requests to other nodes that have a result. Each is served on a thread that may block. */
public final class Calls {
    /** Serves the requests of other nodes. */
    @FunctionalInterface
    public interface Service {
        /** Returns the result; an exception is passed to the caller as its message. */
        byte[] serve(int from, long word, byte[] argument) throws IOException, InterruptedException;
    }

    private static final int OK = 0, REFUSED = 1;

    private final Mesh mesh;
    private final Map<Integer, CompletableFuture<byte[]>> open = new ConcurrentHashMap<>();
    private final AtomicInteger numbers = new AtomicInteger();
    private final ExecutorService threads =
            Executors.newCachedThreadPool(
                    Thread.ofPlatform().daemon().name("queztl-node-call").factory());
    private volatile @Nullable String ended;

    /** Adds calls to a mesh that has not started. */
    public Calls(Mesh mesh, Service service) {
        this.mesh = mesh;
        mesh.on(
                FrameType.CALL,
                (from, frame) -> {
                    int number = frame.number();
                    long word = frame.word();
                    byte[] argument = frame.payload();
                    threads.execute(() -> answer(service, from, number, word, argument));
                });
        mesh.on(FrameType.RESULT, (_, frame) -> complete(frame));
        mesh.onEnd(reason -> {
            ended = reason;
            open.values().forEach(call -> call.completeExceptionally(new IOException(reason)));
        });
    }

    private void answer(Service service, int from, int number, long word, byte[] argument) {
        try {
            mesh.send(
                    from,
                    FrameType.RESULT,
                    number,
                    OK,
                    MemorySegment.ofArray(service.serve(from, word, argument)));
        } catch (IOException | InterruptedException | RuntimeException e) {
            byte[] text =
                    "on node '%s': %s"
                            .formatted(mesh.name(), e.getMessage())
                            .getBytes(StandardCharsets.UTF_8);
            mesh.send(from, FrameType.RESULT, number, REFUSED, MemorySegment.ofArray(text));
        }
    }

    private void complete(Frame frame) {
        CompletableFuture<byte[]> call = open.get(frame.number());
        if (call != null && frame.word() == OK) {
            call.complete(frame.payload());
        } else if (call != null) {
            call.completeExceptionally(
                    new IOException(new String(frame.payload(), StandardCharsets.UTF_8)));
        }
    }

    /**
     * Waits for the result of a request. It arrives behind all frames that the node sent earlier.
     *
     * @throws IOException if the node refuses, or the VM has ended
     */
    public byte[] call(int node, long word, byte[] argument) throws IOException {
        int number = numbers.incrementAndGet();
        CompletableFuture<byte[]> result = new CompletableFuture<>();
        open.put(number, result);
        try {
            if (ended instanceof String reason) {
                throw new IOException(reason);
            }
            mesh.send(node, FrameType.CALL, number, word, MemorySegment.ofArray(argument));
            return result.join();
        } catch (CompletionException e) {
            throw new IOException(Objects.requireNonNull(e.getCause()).getMessage(), e);
        } finally {
            open.remove(number);
        }
    }
}
