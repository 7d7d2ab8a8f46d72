package io.queztl.cluster.backup;

import io.queztl.api.backup.BackupPlace;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.BackupChange;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.view.Survey;
import io.queztl.linux.Log;
import io.queztl.store.backup.ScheduleBook;
import io.queztl.store.backup.ScheduleBook.Entry;
import io.queztl.store.cluster.MemberFile;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;

/**
 * Stores the schedules. They are always read from this node's {@link ScheduleBook}, which needs no
 * quorum. Without a cluster, changes are written to it; in one they are committed, and the book
 * follows the state. The secrets of places are not in the state: a member fetches them from another
 * that has them.
 *
 * <p>While a member has 0.5.0, the state cannot have schedules. A change is then written to the
 * book as 0.5.0 would, and sent to the members once; those with 0.5.0 pass it on. Thread-safe.
 */
final class ScheduleStore {
    private static final Duration CATCH_UP = Duration.ofSeconds(2);

    private final Home home;
    private final Members members;
    private final Runnable changed;

    /** Held while the schedules change, which may wait for a quorum. Taken before the monitor. */
    private final ReentrantLock turn = new ReentrantLock();

    ScheduleStore(Home home, Members members, Runnable changed) {
        this.home = home;
        this.members = members;
        this.changed = changed;
    }

    ScheduleBook read() {
        return ScheduleBook.read(home);
    }

    private synchronized ScheduleBook edit(UnaryOperator<ScheduleBook> change) {
        ScheduleBook before = read();
        ScheduleBook after = change.apply(before);
        if (!after.equals(before)) {
            after.write(home);
            changed.run();
        }
        return after;
    }

    /** Returns the book with all changes that were made before the call; it needs a quorum. */
    ScheduleBook latest() throws InterruptedException {
        if (members.clusterIfMember() instanceof Cluster cluster) {
            follow(cluster, cluster.store().latest());
        }
        return read();
    }

    /** Records that a place exists; {@link #follow} passes that on to the cluster. */
    void remember(BackupPlace place) {
        edit(book -> book.with(place));
    }

    /** Adds what an earlier version has stored, or a member that still has one. */
    ScheduleBook merge(ScheduleBook other) {
        turn.lock();
        try {
            return edit(own -> own.merge(other));
        } finally {
            turn.unlock();
        }
    }

    /**
     * Binds the plans of 0.5.0 on a node without a cluster; a member does that in {@link #adopt}.
     */
    void bind() {
        if (!MemberFile.exists(home) && read().isUnbound()) {
            edit(book -> book.bound(members.names()));
        }
    }

    /**
     * Changes a schedule, unless another command has done so.
     *
     * @param seen the book that the change is based on
     * @return false if the schedule is no longer as it is there
     */
    boolean put(ScheduleBook seen, String name, Entry entry, Consumer<String> warnings)
            throws InterruptedException {
        Cluster cluster = members.clusterIfMember();
        if (cluster == null) {
            return putHere(seen, name, entry);
        }
        if (!isReplicated(cluster, cluster.store().current())) {
            boolean done = putHere(seen, name, entry.asOfPreviousRelease());
            announce(
                    cluster,
                    member ->
                            merge(members.peer(member).exchange(read()))
                                    .schedules()
                                    .containsKey(name),
                    warnings);
            return done;
        }
        ClusterState state;
        turn.lockInterruptibly();
        try {
            try {
                state =
                        cluster.store()
                                .commit(
                                        new BackupChange.SetSchedule(
                                                name, seen.change(name), entry));
            } catch (CommandException e) {
                if (e.code() == ErrorCode.CONFLICT) {
                    return false;
                }
                throw e;
            }
            copy(cluster, state, entry.knownSecrets());
        } finally {
            turn.unlock();
        }
        announce(cluster, member -> members.peer(member).follow(state.index()), warnings);
        return true;
    }

    private boolean putHere(ScheduleBook seen, String name, Entry entry)
            throws InterruptedException {
        turn.lockInterruptibly();
        try {
            ScheduleBook after =
                    edit(book ->
                            book.change(name).equals(seen.change(name))
                                    ? book.with(name, entry)
                                    : book);
            return after.change(name).equals(entry.change());
        } finally {
            turn.unlock();
        }
    }

    /** Returns whether all members take their schedules from the state. */
    static boolean isReplicated(Cluster cluster, ClusterState state) {
        return state.members().containsKey(cluster.self()) && state.supports(BackupChange.VERSION);
    }

    /** Returns when the members that answer follow a change, and have its secrets. */
    private void announce(Cluster cluster, Survey.Question<Boolean> call, Consumer<String> warnings)
            throws InterruptedException {
        List<String> others = members.others();
        Map<String, Boolean> answers = Survey.ask(cluster, others, call);
        for (String member : others) {
            if (!answers.getOrDefault(member, false)) {
                warnings.accept(
                        "node '%s' does not answer, and follows its earlier schedules until it does"
                                .formatted(member));
            }
        }
    }

    /** See {@link BackupPeer#follow}. */
    boolean follow(long index) throws InterruptedException {
        Cluster cluster = members.require();
        ClusterState state = cluster.store().await(index - 1, cluster.scaled(CATCH_UP));
        follow(cluster, state);
        return state.index() >= index;
    }

    /** Makes the book follow a state, and tells the cluster the places that it does not know. */
    void follow(Cluster cluster, ClusterState state) throws InterruptedException {
        if (!isReplicated(cluster, state)) {
            return;
        }
        ScheduleBook book = copy(cluster, state, Map.of());
        for (Entry entry : book.schedules().values()) {
            if (entry.lacksSecrets() && entry.secretsId() instanceof String id) {
                fetch(id);
            }
        }
        for (String key : book.places()) {
            if (!cluster.store().current().settings().place(key).used()) {
                cluster.store().commit(new BackupChange.RememberPlace(key));
            }
        }
    }

    private ScheduleBook copy(Cluster cluster, ClusterState given, Map<String, BackupPlace> secrets)
            throws InterruptedException {
        turn.lockInterruptibly();
        try {
            String id = members.clusterId();
            ScheduleBook.Source last = read().source();
            boolean adopted = last != null && last.cluster().equals(id);
            ClusterState state = adopted ? given : adopt(cluster);
            if (last != null && adopted && state.index() < last.index()) {
                return read();
            }
            return edit(book -> {
                Map<String, BackupPlace> known = new HashMap<>(book.secrets());
                known.putAll(secrets);
                Set<String> places = new HashSet<>(book.places());
                state.settings()
                        .places()
                        .forEach((key, use) -> {
                            if (use.used()) {
                                places.add(key);
                            }
                        });
                Map<String, Entry> entries = withSecrets(state.settings().schedules(), known);
                boolean same = adopted && entries.equals(book.schedules());
                return new ScheduleBook(
                        entries, places, same ? last : new ScheduleBook.Source(id, state.index()));
            });
        } finally {
            turn.unlock();
        }
    }

    private static Map<String, Entry> withSecrets(
            Map<String, Entry> schedules, Map<String, BackupPlace> known) {
        Map<String, Entry> entries = new HashMap<>(schedules);
        entries.replaceAll((_, entry) -> entry.withSecrets(known));
        return entries;
    }

    /** Commits this node's own schedules, and returns a state that has them. */
    private ClusterState adopt(Cluster cluster) throws InterruptedException {
        ClusterState state = cluster.store().latest();
        for (Map.Entry<String, Entry> each : read().bound(members.names()).schedules().entrySet()) {
            BackupChange change = new BackupChange.AdoptSchedule(each.getKey(), each.getValue());
            if (!change.edit(state.settings()).equals(state.settings())) {
                state = cluster.store().commit(change);
            }
        }
        return state;
    }

    private void fetch(String secrets) {
        for (String member : members.others()) {
            try {
                if (members.isAlive(member)
                        && members.peer(member).secrets(secrets) instanceof BackupPlace place) {
                    edit(book ->
                            new ScheduleBook(
                                    withSecrets(book.schedules(), Map.of(secrets, place)),
                                    book.places(),
                                    book.source()));
                    return;
                }
            } catch (CommandException e) {
                Log.debug(
                        ScheduleStore.class,
                        "the secrets of a place on node '%s'".formatted(member),
                        e);
            }
        }
    }
}
