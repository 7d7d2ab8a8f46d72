package io.queztl.bench;

import java.io.BufferedReader;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;

/**
 * Finds out when a monitor's guest has run its first instruction. Queztl is asked how many there
 * were, again and again; QEMU's monitor says its name only after it has set the guest going.
 */
final class FirstInstruction {
    private static final long POLL_NANOS = 200_000;
    private static final Pattern SOME = Pattern.compile("\"executed\":[1-9]");

    private FirstInstruction() {}

    /** Waits for it under Queztl, whose socket of this VM it is. */
    static void awaitQueztl(Process vm, Path socket) throws IOException {
        try (SocketChannel channel = connect(vm, socket);
                BufferedReader answers = reader(channel)) {
            String answer = "";
            while (!SOME.matcher(answer).find()) {
                ByteBuffer question = StandardCharsets.US_ASCII.encode("{\"command\":\"stats\"}\n");
                while (question.hasRemaining()) {
                    int _ = channel.write(question);
                }
                answer = line(answers);
            }
        }
    }

    /** Waits for it under QEMU, whose monitor is at this socket. */
    static void awaitQemu(Process vm, Path monitor) throws IOException {
        try (SocketChannel channel = connect(vm, monitor);
                BufferedReader greeting = reader(channel)) {
            String _ = line(greeting);
        }
    }

    private static BufferedReader reader(SocketChannel channel) {
        return new BufferedReader(Channels.newReader(channel, StandardCharsets.US_ASCII));
    }

    private static String line(BufferedReader from) throws IOException {
        String line = from.readLine();
        if (line == null) {
            throw new IOException("a monitor has ended before its guest went on");
        }
        return line;
    }

    private static SocketChannel connect(Process vm, Path socket) throws IOException {
        while (true) {
            SocketChannel channel = SocketChannel.open(StandardProtocolFamily.UNIX);
            try {
                channel.connect(UnixDomainSocketAddress.of(socket));
                return channel;
            } catch (IOException e) {
                channel.close();
                if (!vm.isAlive()) {
                    throw new IOException("a monitor has ended before its guest went on", e);
                }
                LockSupport.parkNanos(POLL_NANOS);
            }
        }
    }
}
