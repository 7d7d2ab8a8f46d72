package io.queztl.e2e.support;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.net.Socket;
import java.util.Random;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicLong;

/** Keeps sending random blocks to a guest that echoes them, and compares what returns. */
public final class EchoStream implements AutoCloseable {
    private static final int BLOCK_BYTES = 4096;
    private static final int PATIENCE_MILLIS = 120_000;

    private final Socket socket;
    private final AtomicLong blocks = new AtomicLong();
    private final FutureTask<Boolean> task = new FutureTask<>(this::run);

    public EchoStream(Socket socket) throws IOException {
        this.socket = socket;
        socket.setSoTimeout(PATIENCE_MILLIS);
        socket.setTcpNoDelay(true);
        Thread.ofPlatform().daemon().start(task);
    }

    private boolean run() throws IOException, InterruptedException {
        Random random = new Random(1);
        byte[] block = new byte[BLOCK_BYTES];
        while (true) {
            random.nextBytes(block);
            socket.getOutputStream().write(block);
            assertThat(socket.getInputStream().readNBytes(block.length)).isEqualTo(block);
            blocks.incrementAndGet();
            Thread.sleep(2);
        }
    }

    /** Waits for further blocks; throws what has ended the stream. */
    public void awaitProgress() throws Exception {
        long goal = blocks.get() + 10;
        await("echoed blocks").until(() -> blocks.get() >= goal || task.isDone());
        if (blocks.get() < goal) {
            task.get();
        }
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
