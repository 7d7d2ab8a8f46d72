package io.queztl.cluster.checkpoint;

import io.queztl.api.control.Mirroring.Position;
import io.queztl.base.tls.TlsConnection;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Quorum;
import io.queztl.cluster.state.VmRecord;
import io.queztl.linux.Reasons;
import io.queztl.store.journal.Journal;
import io.queztl.store.journal.JournalFormat;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Stores the changes that the runners of other nodes send. A runner is known by the key in its VM's
 * {@link Quorum}, which opens nothing but that VM's journal.
 */
final class JournalReceiver {
    /** A runner that is alive asks every second. */
    private static final int SILENCE_MILLIS = 60_000;

    private static final int MAX_REASON = 1000;

    private final Cluster cluster;
    private final Holdings holdings;

    /** A VM has one at a time. */
    private final Map<String, TlsConnection> connections = new ConcurrentHashMap<>();

    JournalReceiver(Cluster cluster, Holdings holdings) {
        this.cluster = cluster;
        this.holdings = holdings;
    }

    private @Nullable VmRecord writtenBy(String fingerprint) {
        ClusterState state = cluster.store().current();
        for (String vm : state.checkpoints().vms().keySet()) {
            if (state.checkpoints().quorum(vm) instanceof Quorum quorum
                    && fingerprint.equals(quorum.writer())
                    && quorum.epoch() >= state.failovers().since(vm)
                    && !state.failovers().isPending(vm)
                    && state.checkpoints().of(vm).all().contains(cluster.self())) {
                return state.vms().get(vm);
            }
        }
        return null;
    }

    /** See {@link CheckpointPart#serve}. */
    boolean serve(TlsConnection connection, Runnable admitted) throws IOException {
        VmRecord vm = writtenBy(connection.peer());
        if (vm == null) {
            return false;
        }
        admitted.run();
        if (connections.put(vm.id(), connection) instanceof TlsConnection earlier) {
            earlier.close();
        }
        try {
            connection.tcp().setSoTimeout(SILENCE_MILLIS);
            receive(
                    vm,
                    new DataInputStream(new BufferedInputStream(connection.in(), 1 << 16)),
                    new DataOutputStream(new BufferedOutputStream(connection.out())));
        } finally {
            connections.remove(vm.id(), connection);
        }
        return true;
    }

    private void receive(VmRecord vm, DataInputStream in, DataOutputStream out) throws IOException {
        Position after = JournalFormat.readHeader(in);
        try (Journal.Writer writer = holdings.obtain(vm.id()).append(after, vm.epoch())) {
            for (int first = in.read(); first >= 0; first = in.read()) {
                if (first == JournalFormat.SYNC) {
                    out.writeLong(writer.sync());
                    out.flush();
                } else {
                    writer.append(first, in);
                }
            }
        } catch (IOException e) {
            String reason = Reasons.withFile(e);
            out.writeLong(JournalFormat.FAILED);
            out.writeUTF(reason.substring(0, Math.min(reason.length(), MAX_REASON)));
            out.flush();
            // Closing at once could discard the reason; the runner closes once it has read it.
            long _ = in.transferTo(OutputStream.nullOutputStream());
        }
    }
}
