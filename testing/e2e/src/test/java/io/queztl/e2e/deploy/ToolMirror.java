package io.queztl.e2e.deploy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/** A loopback server for the files of one folder, which can delay or break its responses. */
final class ToolMirror implements AutoCloseable {
    /** The name of each file that was requested. */
    final List<String> requests = new CopyOnWriteArrayList<>();

    /** The second half of each file waits for this. */
    volatile CountDownLatch secondHalf = new CountDownLatch(0);

    /** Whether the connection ends after the first half. */
    volatile boolean truncates;

    private final Path folder;
    private final HttpServer server;
    private final ExecutorService threads = Executors.newCachedThreadPool();

    ToolMirror(Path folder) throws IOException {
        this.folder = folder;
        server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext("/", this::serve);
        server.setExecutor(threads);
        server.start();
    }

    String url() {
        return "http://127.0.0.1:" + server.getAddress().getPort();
    }

    private void serve(HttpExchange exchange) throws IOException {
        String name = exchange.getRequestURI().getPath().replaceFirst(".*/", "");
        requests.add(name);
        try (exchange) {
            if (!Files.isRegularFile(folder.resolve(name))) {
                exchange.sendResponseHeaders(404, -1);
                return;
            }
            byte[] bytes = Files.readAllBytes(folder.resolve(name));
            int half = bytes.length / 2;
            exchange.sendResponseHeaders(200, bytes.length);
            OutputStream body = exchange.getResponseBody();
            body.write(bytes, 0, half);
            body.flush();
            if (truncates || !secondHalf.await(2, TimeUnit.MINUTES)) {
                throw new IOException("the response ends early");
            }
            body.write(bytes, half, bytes.length - half);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public void close() {
        server.stop(0);
        threads.shutdownNow();
    }
}
