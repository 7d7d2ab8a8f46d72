package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAccumulator;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/**
 * Clients of a group of web servers. Each request has its own connection, and is never repeated.
 */
final class WebLoad implements AutoCloseable {
    /**
     * The members' command. The page {@code /} has the variable VERSION; {@link #WHO} and {@link
     * #SLOW} add the member's name. The server dies with its open connections when it is stopped.
     */
    static final String SERVER =
            """
            busybox mkdir -p /www/cgi-bin; cd /www; echo $VERSION >index.html
            printf '#!/bin/sh\\nsleep $QUERY_STRING; echo; echo %s $(uname -n)\\n' $VERSION >cgi-bin/who
            busybox chmod +x cgi-bin/who; exec httpd -f
            """;

    static final String WHO = "/cgi-bin/who?0";

    /** A request that is open for 4 s, so a member that is stopped too early fails one. */
    static final String SLOW = "/cgi-bin/who?4";

    private static final int PATIENCE_MILLIS = 120_000;
    private static final Pattern RESPONSE =
            Pattern.compile("(?s)HTTP/1\\.. 200 .*\n(v\\d+(?: \\S+-\\d+)?)\n");

    private final List<InetSocketAddress> targets;
    private final List<Thread> clients = new ArrayList<>();
    private final Set<String> answers = ConcurrentHashMap.newKeySet();
    private final Queue<String> failures = new ConcurrentLinkedQueue<>();
    private final AtomicLong requests = new AtomicLong();
    private final LongAccumulator longestNanos = new LongAccumulator(Math::max, 0);
    private volatile boolean stopped;

    /** Creates a load without clients, for a port on all nodes. */
    WebLoad(TestCluster cluster, int port) {
        targets =
                IntStream.rangeClosed(1, cluster.size())
                        .mapToObj(node -> new InetSocketAddress(cluster.host(node), port))
                        .toList();
    }

    /** Returns the line that a page has. */
    static String get(InetSocketAddress target, String path) throws IOException {
        try (Socket socket = new Socket()) {
            socket.connect(target, PATIENCE_MILLIS);
            socket.setSoTimeout(PATIENCE_MILLIS);
            socket.getOutputStream()
                    .write(
                            "GET %s HTTP/1.0\r\n\r\n"
                                    .formatted(path)
                                    .getBytes(StandardCharsets.US_ASCII));
            String text =
                    new String(socket.getInputStream().readAllBytes(), StandardCharsets.US_ASCII);
            Matcher response = RESPONSE.matcher(text);
            if (!response.matches()) {
                throw new IOException("the response is '%s'".formatted(text));
            }
            return response.group(1);
        }
    }

    /** Adds clients that ask the nodes in turn, with a pause after each response. */
    WebLoad add(int count, String path, Duration pause) {
        for (int i = 0; i < count; i++) {
            clients.add(Thread.ofPlatform().daemon().start(() -> ask(path, pause)));
        }
        return this;
    }

    private void ask(String path, Duration pause) {
        // The first failure decides the test, and a client that is refused would spin.
        while (!stopped && failures.isEmpty()) {
            InetSocketAddress target =
                    targets.get((int) (requests.getAndIncrement() % targets.size()));
            long start = System.nanoTime();
            try {
                answers.add(get(target, path));
            } catch (IOException e) {
                failures.add("%s %s%s: %s".formatted(Instant.now(), target, path, e));
            }
            longestNanos.accumulate(System.nanoTime() - start);
            LockSupport.parkNanos(pause.toNanos());
        }
    }

    /** The distinct answers so far; it fails if a request has. */
    Set<String> answers() {
        assertThat(failures).as("failed requests of %d", requests.get()).isEmpty();
        return Set.copyOf(answers);
    }

    @Override
    public String toString() {
        return "%d requests, the longest %d ms"
                .formatted(requests.get(), longestNanos.get() / 1_000_000);
    }

    /** Waits for the open requests, and fails if any request has. */
    @Override
    public void close() {
        stopped = true;
        try {
            for (Thread client : clients) {
                client.join();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        assertThat(answers()).isNotEmpty();
    }
}
