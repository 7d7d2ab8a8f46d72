package io.queztl.cluster.raft;

import io.queztl.cluster.replica.Entry;
import io.queztl.cluster.replica.Ledger;
import io.queztl.cluster.replica.Replica;
import io.queztl.linux.DurableFiles;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.ratis.io.MD5Hash;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.FileInfo;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.StateMachineStorage;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.statemachine.impl.SimpleStateMachineStorage;
import org.apache.ratis.statemachine.impl.SingleFileSnapshotInfo;
import org.apache.ratis.util.LifeCycle;
import org.apache.ratis.util.MD5FileUtil;
import org.jspecify.annotations.Nullable;

/**
 * Ratis's state machine. It has a ledger of its own, which matches Ratis's log, and offers each new
 * one to the {@link Replica}, which may be ahead.
 */
final class LedgerMachine extends BaseStateMachine {
    /** A group begins with a snapshot, so every later voter receives the first ledger. */
    private static final TermIndex FIRST = TermIndex.valueOf(1, 1);

    private final SimpleStateMachineStorage storage = new SimpleStateMachineStorage();
    private final Replica replica;
    private final @Nullable Ledger first;
    private volatile @Nullable Ledger ledger;
    private final AtomicReference<@Nullable Throwable> logFailure = new AtomicReference<>();
    private volatile @Nullable Path configurationFile;

    /** The last entry that has changed the voters, if Ratis has failed to store it. */
    private volatile byte @Nullable [] unstoredConfiguration;

    /**
     * @param first the first ledger if this voter founds the group
     */
    LedgerMachine(Replica replica, @Nullable Ledger first) {
        this.replica = replica;
        this.first = first;
    }

    /** Returns the ledger, or null before a new voter has received its snapshot. */
    @Nullable Ledger ledger() {
        return ledger;
    }

    /** Returns why Ratis has first failed to write its log, or null if it has not. */
    @Nullable Throwable logFailure() {
        return logFailure.get();
    }

    @Override
    public void notifyLogFailed(Throwable cause, @Nullable LogEntryProto failedEntry) {
        logFailure.compareAndSet(null, cause);
    }

    /** Returns the file from which Ratis reads a configuration entry when it starts. */
    Path configurationFile() {
        return Objects.requireNonNull(configurationFile);
    }

    /** Ratis has just written the entry to its file, and ignored any error. */
    @Override
    public void notifyConfigurationChanged(long term, long index, RaftConfigurationProto voters) {
        byte[] entry =
                LogEntryProto.newBuilder()
                        .setTerm(term)
                        .setIndex(index)
                        .setConfigurationEntry(voters)
                        .build()
                        .toByteArray();
        try {
            unstoredConfiguration =
                    Arrays.equals(entry, Files.readAllBytes(configurationFile())) ? null : entry;
        } catch (IOException _) {
            unstoredConfiguration = entry;
        }
    }

    @Override
    public StateMachineStorage getStateMachineStorage() {
        return storage;
    }

    @Override
    public void initialize(RaftServer server, RaftGroupId group, RaftStorage raftStorage)
            throws IOException {
        super.initialize(server, group, raftStorage);
        storage.init(raftStorage);
        configurationFile =
                raftStorage.getStorageDir().getCurrentDir().toPath().resolve("raft-meta.conf");
        if (first != null && storage.getLatestSnapshot() == null) {
            save(first, FIRST);
        }
        load();
    }

    @Override
    public void pause() {
        if (getLifeCycle().compareAndTransition(LifeCycle.State.RUNNING, LifeCycle.State.PAUSING)) {
            getLifeCycle().transition(LifeCycle.State.PAUSED);
        }
    }

    @Override
    public void reinitialize() throws IOException {
        load();
    }

    private void load() throws IOException {
        getLifeCycle().transition(LifeCycle.State.STARTING);
        SingleFileSnapshotInfo snapshot = storage.loadLatestSnapshot();
        if (snapshot != null) {
            Path file = snapshot.getFile().getPath();
            MD5Hash expected = snapshot.getFile().getFileDigest();
            if (expected != null
                    && !expected.equals(MD5FileUtil.computeMd5ForFile(file.toFile()))) {
                throw new IOException("the snapshot %s is damaged".formatted(file));
            }
            // Ratis does not flush a snapshot that it has received.
            DurableFiles.syncTree(file.resolve("..").normalize());
            DurableFiles.syncFolder(file.resolve("../..").normalize());
            Ledger loaded = replica.format().readLedger(Files.readString(file));
            ledger = loaded;
            setLastAppliedTermIndex(snapshot.getTermIndex());
            replica.offer(loaded, null);
        }
        getLifeCycle().transition(LifeCycle.State.RUNNING);
    }

    @Override
    public CompletableFuture<Message> applyTransaction(TransactionContext transaction) {
        LogEntryProto logged = transaction.getLogEntry();
        try {
            Ledger before = ledger;
            if (before == null) {
                throw new IOException("the log has no snapshot before it");
            }
            Entry entry = entry(logged);
            Ledger after = replica.format().apply(before, entry);
            ledger = after;
            replica.offer(after, entry);
        } catch (IOException e) {
            // Ratis then closes the server: skipping an entry would fork the state.
            throw new UncheckedIOException(e);
        }
        updateLastAppliedTermIndex(logged.getTerm(), logged.getIndex());
        return CompletableFuture.completedFuture(Message.EMPTY);
    }

    Entry entry(LogEntryProto logged) throws IOException {
        return replica.format()
                .readEntry(logged.getStateMachineLogEntry().getLogData().toStringUtf8());
    }

    @Override
    public CompletableFuture<Message> query(Message request) {
        return CompletableFuture.completedFuture(Message.EMPTY);
    }

    /** Ratis calls this on the thread that applies entries. */
    @Override
    public long takeSnapshot() throws IOException {
        Ledger current = ledger;
        if (current == null) {
            throw new IOException("there is no state yet");
        }
        if (unstoredConfiguration instanceof byte[] entry) {
            // The snapshot lets Ratis purge that entry from its log.
            DurableFiles.write(configurationFile(), entry);
        }
        TermIndex last = getLastAppliedTermIndex();
        save(current, last);
        return last.getIndex();
    }

    private void save(Ledger saved, TermIndex last) throws IOException {
        File file = storage.getSnapshotFile(last.getTerm(), last.getIndex());
        DurableFiles.write(file.toPath(), replica.format().write(saved));
        MD5Hash digest = MD5FileUtil.computeMd5ForFile(file);
        MD5FileUtil.saveMD5File(file, digest);
        // Ratis prefers an older snapshot to one without a digest, and is about to purge its log.
        DurableFiles.syncFolder(file.toPath().resolve("..").normalize());
        storage.updateLatestSnapshot(
                new SingleFileSnapshotInfo(new FileInfo(file.toPath(), digest), last));
    }
}
