package io.queztl.cluster.member;

import io.queztl.api.access.TokenInfo;
import io.queztl.api.cluster.ClusterService;
import io.queztl.api.cluster.ClusterStatus;
import io.queztl.api.cluster.Invitations;
import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.cluster.SettingInfo;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.Secret;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.base.process.NodeLog;
import io.queztl.base.process.ServiceLoop;
import io.queztl.cluster.replica.LedgerFormat;
import io.queztl.cluster.scheduler.Explanations;
import io.queztl.cluster.state.Change;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.MemberChange;
import io.queztl.cluster.state.Setting;
import io.queztl.cluster.state.SettingChange;
import io.queztl.cluster.state.Settings;
import io.queztl.node.LocalNode;
import io.queztl.store.cluster.MemberFile;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A daemon's {@link ClusterService}. It runs a {@link RunningMember} while the node has one. */
public final class MemberService implements ClusterService, AutoCloseable {
    private static final String TIME_SCALE = "QUEZTL_CLUSTER_TIME_SCALE";
    private static final Duration MAX_VALIDITY = Duration.ofDays(30);
    private static final Duration RESUME = Duration.ofSeconds(2);
    private static final int JOIN_MILLIS = 10_000;
    private static final int SETTLE_MILLIS = 30_000;

    private final LocalNode local;
    private final Home home;
    private final int stateVersion;
    private final Function<Cluster, List<ClusterPart>> parts;
    private final NodeLog log;

    /** Held while the node becomes a member, or ceases to be one. */
    private final ReentrantLock lock = new ReentrantLock();

    private volatile @Nullable RunningMember membership;
    private boolean closed;

    /**
     * Creates the service of a node.
     *
     * @param stateVersion the highest that the node supports: {@link ClusterState#VERSION}
     * @param parts builds the parts, each time the node becomes a member
     */
    public MemberService(
            LocalNode local,
            int stateVersion,
            Function<Cluster, List<ClusterPart>> parts,
            NodeLog log) {
        this.local = local;
        this.home = local.home();
        this.stateVersion = stateVersion;
        this.parts = parts;
        this.log = log;
    }

    /** A step that holds the lock. */
    @FunctionalInterface
    private interface Locked<T> {
        T run() throws IOException, InterruptedException;
    }

    private <T> T locked(Locked<T> step) throws InterruptedException {
        lock.lockInterruptibly();
        try {
            return step.run();
        } catch (IOException e) {
            throw DataFolder.refused(
                    MemberFile.folder(home), "cannot use this node's cluster files", e);
        } finally {
            lock.unlock();
        }
    }

    /**
     * Resumes the node's membership, if it has one. A failure is logged and tried again, since the
     * address may be missing only while the host boots; the daemon's other services run meanwhile.
     */
    public void resume() throws InterruptedException {
        try {
            locked(this::openIfMember);
        } catch (CommandException e) {
            log.warn(String.valueOf(e.getMessage()));
            Thread.ofPlatform()
                    .daemon()
                    .name("queztl-cluster")
                    .start(() ->
                            ServiceLoop.run("resuming the membership", log, this::resumeAgain));
        }
    }

    private boolean resumeAgain() throws InterruptedException {
        Thread.sleep(RESUME);
        try {
            locked(this::openIfMember);
            return false;
        } catch (CommandException e) {
            return true;
        }
    }

    /** Returns whether the node's parts are running. */
    public boolean isRunning() {
        return membership != null;
    }

    private boolean openIfMember() throws IOException {
        if (membership == null && !closed && MemberFile.read(home) instanceof MemberFile file) {
            RunningMember opened = new RunningMember(local, file, format(), timeScale(), log);
            try {
                opened.start(parts, () -> removed(opened));
            } catch (IOException | RuntimeException e) {
                opened.close();
                throw e;
            }
            membership = opened;
            log.accept(
                    "node '%s' of a cluster, listening on %s for its members."
                            .formatted(file.name(), file.address()));
        }
        return membership != null;
    }

    private LedgerFormat format() {
        return new LedgerFormat(home, stateVersion);
    }

    private double timeScale() {
        String text = home.environment().getOrDefault(TIME_SCALE, "");
        if (text.isEmpty()) {
            return 1;
        }
        if (!text.matches("[1-9][0-9]?(\\.[0-9]+)?")) {
            throw CommandException.usage(
                    "invalid %s '%s' in the daemon's environment; expected a number from 1 to 99."
                            .formatted(TIME_SCALE, text));
        }
        return Double.parseDouble(text);
    }

    /** Returns the membership, or throws why there is none. */
    private RunningMember member() throws InterruptedException {
        if (membership == null) {
            locked(this::openIfMember);
        }
        if (membership instanceof RunningMember member) {
            return member;
        }
        throw MemberFile.notAMember();
    }

    private void requireNoMember() {
        if (MemberFile.exists(home)) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "this node is in a cluster already; see 'queztl cluster status', or run 'queztl cluster leave' first.");
        }
    }

    @Override
    public ClusterStatus init(@Nullable String name, @Nullable NodeAddress address)
            throws InterruptedException {
        timeScale();
        locked(() -> {
            requireNoMember();
            new NodeSetup(home, format()).init(name, address);
            return openIfMember();
        });
        return awaitLeader(member());
    }

    private static ClusterStatus awaitLeader(RunningMember member) throws InterruptedException {
        member.store().confirmLeader(member.node().scaled(SETTLE_MILLIS));
        return member.status();
    }

    @Override
    public Secret token(Duration validity) throws InterruptedException {
        if (!validity.isPositive() || validity.compareTo(MAX_VALIDITY) > 0) {
            throw CommandException.usage("a join token must expire within 30 days (720h).");
        }
        RunningMember member = member();
        JoinToken token = JoinToken.issue(member.node().address(), member.fingerprint());
        long now = System.currentTimeMillis();
        member.store()
                .commit(
                        new MemberChange.IssueToken(
                                TokenInfo.hash(token.secret()), now, now + validity.toMillis()));
        return token.encode();
    }

    /** Returns the service for nodes that join by themselves. */
    public Invitations invitations() {
        return (name, address) -> new InvitationService(member(), this).invite(name, address);
    }

    @Override
    public ClusterStatus join(
            Secret token,
            @Nullable String name,
            @Nullable NodeAddress address,
            Consumer<String> progress)
            throws InterruptedException {
        JoinToken parsed = JoinToken.parse(token);
        Duration timeout = Duration.ofMillis(Math.round(JOIN_MILLIS * timeScale()));
        locked(() -> {
            requireNoMember();
            new NodeSetup(home, format()).join(parsed, name, address, timeout);
            return openIfMember();
        });
        RunningMember member = member();
        if (!member.await(member::isSettled, member.node().scaled(SETTLE_MILLIS))) {
            progress.accept(
                    "the cluster is still choosing its voters; see 'queztl cluster status'.");
        }
        return member.status();
    }

    @Override
    public boolean leave(@Nullable String node, boolean force) throws InterruptedException {
        RunningMember member;
        try {
            member = member();
        } catch (CommandException e) {
            if (!force || node != null || !MemberFile.exists(home)) {
                throw e;
            }
            forget(null, "this node has deleted its unusable cluster files.");
            return false;
        }
        String self = member.node().name();
        if (node != null && !node.equals(self)) {
            remove(member, node, force);
            return true;
        }
        boolean known = true;
        try {
            if (member.store().latest().members().size() > 1) {
                remove(member, self, force);
            } else if (!force) {
                MemberChange.Leave.requireNoVms(member.store().current(), self);
            }
        } catch (CommandException e) {
            known = member.isRemoved();
            if (!known && !(force && e.code() == ErrorCode.UNAVAILABLE)) {
                throw e;
            }
        }
        forget(member, "this node has left its cluster.");
        return known;
    }

    private static void remove(RunningMember member, String node, boolean force)
            throws InterruptedException {
        ClusterState state = member.store().latest();
        state.member(node);
        List<String> reachable = member.reachable();
        if (node.equals(member.node().name())) {
            if (state.roster().leaving().containsAll(reachable)) {
                throw new CommandException(
                        ErrorCode.UNAVAILABLE,
                        "no other node answers, so none can take over the cluster; start one, or add --force.");
            }
        } else if (!force && !reachable.contains(node)) {
            throw new CommandException(
                    ErrorCode.UNAVAILABLE,
                    "node '%s' does not answer; start its daemon, or run 'queztl cluster leave --force %s' if it is lost for good."
                            .formatted(node, node));
        }
        if (!force) {
            member.checkLeave(node);
        }
        member.store().commit(new MemberChange.Leave(node, force));
        Duration limit = member.node().scaled(SETTLE_MILLIS);
        if (!member.await(next -> !next.members().containsKey(node), limit)) {
            throw new CommandException(
                    ErrorCode.UNAVAILABLE,
                    "node '%s' is still leaving, because too few voters answer; see 'queztl cluster status'."
                            .formatted(node));
        }
        member.await(member::isSettled, limit);
    }

    private void removed(RunningMember member) {
        try {
            forget(member, "this node is no longer in its cluster; its VMs are local VMs now.");
        } catch (CommandException e) {
            log.warn(String.valueOf(e.getMessage()));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Ends a membership for good, unless it has ended already. */
    private void forget(@Nullable RunningMember member, String message)
            throws InterruptedException {
        locked(() -> {
            if (closed || !Objects.equals(membership, member)) {
                return false;
            }
            // First, so that the parts can tell this from the daemon's exit.
            MemberFile.delete(home);
            membership = null;
            try (member) {
                log.warn(message);
            } finally {
                new NodeSetup(home, format()).deleteAll();
            }
            return true;
        });
    }

    @Override
    public @Nullable ClusterStatus status() {
        try {
            return MemberFile.exists(home) ? member().status() : null;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CommandException(ErrorCode.UNAVAILABLE, "the request was interrupted.", e);
        }
    }

    @Override
    public ClusterStatus recover() throws InterruptedException {
        RunningMember member = member();
        member.reachable();
        String leader = member.store().confirmLeader(member.node().scaled(JOIN_MILLIS));
        if (leader != null) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "the cluster has a quorum, with node '%s' as its leader, and needs no recovery; remove a lost node with 'queztl cluster leave --force NODE'."
                            .formatted(leader));
        }
        locked(() -> {
            member.store().recover();
            return true;
        });
        log.accept("the cluster was recovered from this node.");
        return awaitLeader(member);
    }

    @Override
    public ClusterStatus readdress(Map<String, NodeAddress> addresses) throws InterruptedException {
        locked(() -> {
            MemberFile file = MemberFile.read(home);
            if (file == null) {
                throw MemberFile.notAMember();
            }
            new NodeSetup(home, format()).readdress(file, addresses);
            try (RunningMember _ = membership) {
                membership = null;
            }
            return openIfMember();
        });
        RunningMember member = member();
        boolean _ =
                member.await(
                        state ->
                                state.member(member.node().name())
                                        .address()
                                        .equals(member.node().address()),
                        member.node().scaled(JOIN_MILLIS / 2));
        return member.status();
    }

    @Override
    public List<SettingInfo> settings() throws InterruptedException {
        Settings settings = member().freshState().settings();
        return Stream.of(Setting.values()).map(settings::info).toList();
    }

    @Override
    public SettingInfo setting(String key) throws InterruptedException {
        Setting setting = Setting.of(key);
        return member().freshState().settings().info(setting);
    }

    @Override
    public SettingInfo configure(String key, @Nullable String value) throws InterruptedException {
        Setting setting = Setting.of(key);
        Change change =
                new SettingChange.Configure(key, value == null ? null : setting.parse(value));
        return member().store().commit(change).settings().info(setting);
    }

    @Override
    public Map<String, String> label(String node, Map<String, String> set, List<String> remove)
            throws InterruptedException {
        ClusterState state =
                set.isEmpty() && remove.isEmpty()
                        ? member().freshState()
                        : member().store().commit(new SettingChange.LabelNode(node, set, remove));
        return state.settings().labels(state.member(node).name());
    }

    @Override
    public @Nullable String explain(String vm) throws InterruptedException {
        return Explanations.of(member().store().current(), vm, true);
    }

    /** Stops the membership because the daemon exits. The node remains a member. */
    @Override
    public void close() throws IOException {
        lock.lock();
        try (RunningMember _ = membership) {
            closed = true;
            membership = null;
        } finally {
            lock.unlock();
        }
    }
}
