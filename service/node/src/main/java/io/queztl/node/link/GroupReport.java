package io.queztl.node.link;

import io.queztl.store.network.NetworkPlan.Phase;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * What a link tells the others about a group ({@code docs/formats/networks.md}).
 *
 * @param index of the cluster state that had these members
 * @param members by their keys
 * @param drained the draining members to which the link has no connection
 */
record GroupReport(long index, Map<Long, Phase> members, Set<Long> drained) {
    private static final int VERSION = 1;
    private static final int HEADER = 1 + Long.BYTES;
    private static final int ENTRY = Long.BYTES + 1;

    /** By their codes; the last is that of a drained member. */
    private static final List<Phase> PHASES =
            List.of(Phase.STARTING, Phase.SERVING, Phase.DRAINING, Phase.DRAINING);

    private static final int DRAINED = PHASES.size() - 1;

    GroupReport {
        members = Map.copyOf(members);
        drained = Set.copyOf(drained);
    }

    ByteBuffer encode() {
        ByteBuffer frame = ByteBuffer.allocate(HEADER + ENTRY * members.size());
        frame.put((byte) VERSION).putLong(index);
        for (Map.Entry<Long, Phase> each : new TreeMap<>(members).entrySet()) {
            int code = drained.contains(each.getKey()) ? DRAINED : PHASES.indexOf(each.getValue());
            frame.putLong(each.getKey()).put((byte) code);
        }
        return frame.flip();
    }

    /** Whether a frame, which is not empty, has the version that {@link #decode} reads. */
    static boolean isSupported(ByteBuffer frame) {
        return frame.get(frame.position()) == VERSION;
    }

    /**
     * Reads a report.
     *
     * @throws IOException if it is malformed
     */
    static GroupReport decode(ByteBuffer frame) throws IOException {
        if (frame.remaining() < HEADER || (frame.remaining() - HEADER) % ENTRY != 0) {
            throw new IOException("a group's report of %d bytes".formatted(frame.remaining()));
        }
        Map<Long, Phase> members = new HashMap<>();
        Set<Long> drained = new HashSet<>();
        for (int at = frame.position() + HEADER; at < frame.limit(); at += ENTRY) {
            int code = frame.get(at + Long.BYTES) & 0xff;
            if (code >= PHASES.size()) {
                throw new IOException("a group's report with the phase " + code);
            }
            members.put(frame.getLong(at), PHASES.get(code));
            if (code == DRAINED) {
                drained.add(frame.getLong(at));
            }
        }
        return new GroupReport(frame.getLong(frame.position() + 1), members, drained);
    }

    /** Whether its link has no connection to a member that drains at an index, and opens none. */
    boolean hasDrained(long member, long drainingAt) {
        return drained.contains(member) || !members.containsKey(member) && index >= drainingAt;
    }
}
