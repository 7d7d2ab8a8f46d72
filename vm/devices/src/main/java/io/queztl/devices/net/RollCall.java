package io.queztl.devices.net;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Asks the members of a {@link NamedNetwork} who they are, without being one. */
public final class RollCall {
    private static final int MOST = 2 * PortMesh.MAX_PEERS;
    private static final long WAIT_NANOS = TimeUnit.SECONDS.toNanos(2);
    private static final long STEP_MILLIS = 2;

    private final SocketChannel channel;
    private final FrameStream stream;
    private final ByteBuffer hello = ByteBuffer.allocate(Long.BYTES);

    private RollCall(SocketChannel channel) {
        this.channel = channel;
        stream = new FrameStream(channel, true);
    }

    /**
     * All members, in the order of their addresses. One that is too busy to answer has no names.
     *
     * @param folder of the network; it need not be there
     */
    public static List<NetworkMember> of(Path folder) throws IOException {
        return call(folder, false);
    }

    /** Like {@link #of}, with the members on other nodes that this node's link knows. */
    static List<NetworkMember> withOtherNodes(Path folder) throws IOException {
        return call(folder, true);
    }

    private static List<NetworkMember> call(Path folder, boolean otherNodes) throws IOException {
        if (!Files.isDirectory(folder)) {
            return List.of();
        }
        Map<String, SocketChannel> channels = SwitchFolder.open(folder).connect(MOST);
        List<NetworkMember> members = new ArrayList<>();
        try {
            for (SocketChannel each : channels.values()) {
                ask(each);
            }
            long end = System.nanoTime() + WAIT_NANOS;
            for (Map.Entry<String, SocketChannel> each : channels.entrySet()) {
                if (!Character.isDigit(each.getKey().charAt(0))) {
                    continue; // the link, or the target of a migration
                }
                Notice notice = new RollCall(each.getValue()).next(end);
                members.add(
                        notice == null
                                ? new NetworkMember(Subnet.address(each.getKey()), List.of())
                                : notice.member());
            }
            if (otherNodes && channels.get(Uplink.PORT) instanceof SocketChannel link) {
                new RollCall(link).addClaims(members, end);
            }
        } finally {
            for (SocketChannel each : channels.values()) {
                each.close();
            }
        }
        members.sort((a, b) -> Integer.compareUnsigned(a.address(), b.address()));
        return members;
    }

    private static void ask(SocketChannel channel) {
        try {
            int _ = channel.write(ByteBuffer.allocate(Long.BYTES).putLong(Endpoint.HELLO).flip());
        } catch (IOException e) {
            // It ends at this moment.
        }
    }

    private void addClaims(List<NetworkMember> members, long end) {
        while (next(end) instanceof Notice notice && notice.kind() != Notice.Kind.COMPLETE) {
            if (notice.kind().compareTo(Notice.Kind.UNREACHABLE) <= 0) {
                members.add(notice.member());
            }
        }
    }

    /** What it says next; null if it says nothing in time. */
    private @Nullable Notice next(long end) {
        try {
            while (System.nanoTime() - end < 0) {
                if (hello.hasRemaining()) {
                    if (channel.read(hello) < 0) {
                        return null;
                    }
                } else if (!stream.read()) {
                    return null;
                }
                ByteBuffer packet = stream.next();
                if (packet != null) {
                    return Notice.of(packet);
                }
                Thread.sleep(STEP_MILLIS);
            }
        } catch (IOException | IllegalArgumentException e) {
            // It ends at this moment, or makes no sense.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return null;
    }
}
