package io.queztl.node.appliance;

import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.VmStream;
import io.queztl.api.request.Deadline;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** One request to the part of an appliance that runs as root; see docs/formats/appliance.md. */
public final class SystemRequest implements VmStream {
    private static final Duration LIMIT = Duration.ofMinutes(2);
    private static final String ERROR = "error: ";

    private final SocketChannel channel;
    private final BufferedReader replies;
    private boolean ended;

    private SystemRequest(SocketChannel channel) {
        this.channel = channel;
        replies =
                new BufferedReader(
                        new InputStreamReader(
                                Channels.newInputStream(channel), StandardCharsets.UTF_8));
    }

    /** Begins a request. Each line of the reply is a frame. The system limits its time. */
    public static SystemRequest open(Path socket, String request) throws IOException {
        SystemRequest opened =
                new SystemRequest(SocketChannel.open(UnixDomainSocketAddress.of(socket)));
        try {
            byte[] line = (request + "\n").getBytes(StandardCharsets.US_ASCII);
            opened.write(ExecFrames.INPUT, line, line.length);
            return opened;
        } catch (IOException e) {
            opened.close();
            throw e;
        }
    }

    /** Returns the reply to a request without input. */
    public static List<String> call(Path socket, String request) throws IOException {
        List<String> lines = new ArrayList<>();
        try (VmStream stream = open(socket, request);
                Deadline _ = new Deadline(LIMIT, stream)) {
            follow(stream, lines::add);
        }
        return lines;
    }

    /** Reads the lines of a reply, which daemons may have relayed, and throws its failure. */
    static void follow(VmStream stream, Consumer<String> lines) throws IOException {
        while (stream.read() instanceof ExecFrames.Frame frame) {
            String text =
                    new String(frame.data(), StandardCharsets.UTF_8).replaceAll("\\p{Cc}", " ");
            switch (frame.kind()) {
                case ExecFrames.STATUS -> {
                    return;
                }
                case ExecFrames.FAILURE -> throw new CommandException(ErrorCode.CONFLICT, text);
                default -> lines.accept(text);
            }
        }
        throw new CommandException(
                ErrorCode.HOST_FAILURE,
                "the system has failed; 'queztl appliance log' has the reason.");
    }

    @Override
    public ExecFrames.@Nullable Frame read() throws IOException {
        String line = ended ? null : replies.readLine();
        if (line == null) {
            return null;
        }
        ended = line.equals("ok") || line.startsWith(ERROR);
        if (line.equals("ok")) {
            return new ExecFrames.Frame(ExecFrames.STATUS, new byte[Integer.BYTES]);
        }
        return new ExecFrames.Frame(
                ended ? ExecFrames.FAILURE : ExecFrames.OUTPUT,
                line.substring(ended ? ERROR.length() : 0).getBytes(StandardCharsets.UTF_8));
    }

    @Override
    public void write(int kind, byte[] bytes, int length) throws IOException {
        if (length == 0) {
            channel.shutdownOutput();
        }
        for (ByteBuffer rest = ByteBuffer.wrap(bytes, 0, length); rest.hasRemaining(); ) {
            channel.write(rest);
        }
    }

    @Override
    public void close() throws IOException {
        channel.close();
    }
}
