package io.queztl.node.process;

import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.linux.ChildProcesses;
import java.io.EOFException;
import java.io.IOException;
import java.io.OutputStream;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SelectableChannel;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * A runner that the standby runner has forked, and that waits for its launch request ({@code
 * docs/formats/launch.md}). It is a child of this process.
 *
 * @param pid that of the standby runner itself if that cannot fork
 * @param channel its standard input and output
 * @param status completes when it has exited
 */
public record ForkedRunner(long pid, SocketChannel channel, CompletableFuture<Integer> status) {
    /** The standby runner may have to finish a boot first. */
    private static final Duration LIMIT = Duration.ofSeconds(90);

    private static final Duration POLL = Duration.ofMillis(100);

    /**
     * Has a standby runner fork.
     *
     * @param socket a name in the runtime folder that nothing else uses meanwhile. It begins with a
     *     dot, so that no VM has it, and no confined runner may connect to it
     */
    static ForkedRunner of(Home home, Process standby, String socket) throws IOException {
        long end = System.nanoTime() + LIMIT.toNanos();
        Path path = RuntimeFolder.of(home).path().toAbsolutePath().resolve(socket);
        Files.deleteIfExists(path);
        try (ServerSocketChannel listener = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
            listener.bind(UnixDomainSocketAddress.of(path));
            OutputStream commands = standby.getOutputStream();
            commands.write((path + "\n").getBytes(StandardCharsets.UTF_8));
            commands.flush();
            await(listener, SelectionKey.OP_ACCEPT, standby, end);
            SocketChannel channel = listener.accept();
            try {
                return greet(channel, standby, end);
            } catch (IOException e) {
                channel.close();
                throw e;
            }
        } finally {
            Files.deleteIfExists(path);
        }
    }

    private static void await(SelectableChannel channel, int operation, Process standby, long end)
            throws IOException {
        try (Selector selector = Selector.open()) {
            channel.configureBlocking(false).register(selector, operation);
            while (selector.select(POLL.toMillis()) == 0) {
                if (!standby.isAlive()
                        || System.nanoTime() - end > 0
                        || Thread.currentThread().isInterrupted()) {
                    throw new IOException("the standby runner has not answered");
                }
            }
        }
        channel.configureBlocking(true);
    }

    /** Both the standby runner and its fork send the fork's ID. */
    private static ForkedRunner greet(SocketChannel channel, Process standby, long end)
            throws IOException {
        long pid = readPid(channel, standby, end);
        Optional<ProcessHandle> fork = ProcessHandle.of(pid);
        CompletableFuture<Integer> status = status(pid, standby);
        try {
            return new ForkedRunner(readPid(channel, standby, end), channel, status);
        } catch (IOException e) {
            fork.ifPresent(ProcessHandle::destroyForcibly);
            throw e;
        }
    }

    /** The message is short enough to arrive whole. */
    private static long readPid(SocketChannel channel, Process standby, long end)
            throws IOException {
        await(channel, SelectionKey.OP_READ, standby, end);
        ByteBuffer message = ByteBuffer.allocate(Integer.BYTES + Long.BYTES);
        if (channel.read(message) != message.capacity()) {
            throw new EOFException("the standby runner or its fork has ended");
        }
        return message.getLong(Integer.BYTES);
    }

    /** The JVM reaps only the children that it has started itself. */
    private static CompletableFuture<Integer> status(long pid, Process standby) {
        return pid == standby.pid()
                ? standby.onExit().thenApply(Process::exitValue)
                : CompletableFuture.supplyAsync(
                        () -> ChildProcesses.awaitStatus((int) pid),
                        reaper -> Thread.ofPlatform().daemon().name("queztl-reaper").start(reaper));
    }
}
