package io.queztl.cluster.content;

import io.queztl.api.control.VmStream;
import io.queztl.base.CommandException;
import io.queztl.linux.Log;
import io.queztl.store.transfer.TreeSink;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;

/** The sending end of a {@link Download} on another node. */
public final class Upload {
    private Upload() {}

    /** Produces the messages of an upload. */
    @FunctionalInterface
    public interface Source {
        /** Sends all of them. */
        void sendTo(TreeSink out) throws IOException;
    }

    /**
     * Sends messages, closes the stream, and returns once the other node has stored them durably.
     *
     * @throws CommandException with that node's reason if it could not
     */
    public static void send(VmStream stream, TransferMeter meter, Source source)
            throws IOException, InterruptedException {
        CompletableFuture<Boolean> reply = new CompletableFuture<>();
        Thread.ofPlatform().daemon().name("queztl-upload").start(() -> readReply(stream, reply));
        try (stream) {
            source.sendTo(message -> {
                meter.add(message.length);
                stream.write(Download.MESSAGE, message, message.length);
            });
            stream.write(Download.END, new byte[0], 0);
            reply.get();
        } catch (ExecutionException e) {
            throw failure(e.getCause());
        } catch (IOException e) {
            // A refusal closes the stream; its reason says more than the failed write.
            if (reply.isCompletedExceptionally()
                    && reply.exceptionNow() instanceof CommandException refusal) {
                throw refusal;
            }
            throw e;
        }
    }

    private static IOException failure(@Nullable Throwable cause) {
        if (cause instanceof CommandException refusal) {
            throw refusal;
        }
        return cause instanceof IOException known ? known : new IOException(cause);
    }

    /** Reads while the sender writes, so that a refusal or a silent node ends a blocked write. */
    private static void readReply(VmStream stream, CompletableFuture<Boolean> reply) {
        try (stream) {
            try {
                if (stream.read() == null) {
                    throw new IOException("the connection was closed");
                }
                reply.complete(true);
            } catch (IOException | RuntimeException e) {
                reply.completeExceptionally(e);
            }
        } catch (IOException e) {
            Log.debug(Upload.class, "an upload", e);
        }
    }
}
