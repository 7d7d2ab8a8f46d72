package io.queztl.cluster.access;

import io.queztl.api.access.AccessService;
import io.queztl.api.access.AuditEntry;
import io.queztl.api.access.Role;
import io.queztl.api.access.TokenInfo;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.Secret;
import io.queztl.base.files.Home;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.ClusterPart;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.TokenChange;
import io.queztl.cluster.view.Survey;
import io.queztl.linux.Log;
import io.queztl.store.access.AuditLog;
import io.queztl.store.access.RecordFolder;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * A daemon's {@link AccessService}. Tokens are files until the node is a member, and then move into
 * the cluster's state. Looking one up needs no quorum. Thread-safe.
 */
public final class AccessStore implements AccessService {
    private static final int SECRET_BYTES = 32;
    private static final Duration MAX_VALIDITY = Duration.ofDays(36_500);
    private static final Duration CATCH_UP = Duration.ofSeconds(2);

    private final RecordFolder<TokenInfo> files;
    private final AuditLog log;
    private final ReentrantLock changing = new ReentrantLock();

    /** The tokens in {@link #files}, by hash. */
    private final Map<String, TokenInfo> own = new ConcurrentHashMap<>();

    private volatile @Nullable Cluster cluster;

    /** Reads the node's tokens. A damaged one admits no client. */
    public AccessStore(Home home) {
        files = RecordFolder.tokens(home);
        log = new AuditLog(home);
        for (String hash : files.keys()) {
            try {
                if (files.find(hash) instanceof TokenInfo token) {
                    own.put(hash, token);
                }
            } catch (CommandException e) {
                Log.warn(AccessStore.class, String.valueOf(e.getMessage()));
            }
        }
    }

    /** Returns 256 random bits in hexadecimal. */
    public static Secret newSecret() {
        byte[] bytes = new byte[SECRET_BYTES];
        new SecureRandom().nextBytes(bytes);
        return Secret.of(HexFormat.of().formatHex(bytes));
    }

    private Map<String, TokenInfo> shared() {
        return cluster instanceof Cluster member
                ? member.store().current().settings().tokens()
                : Map.of();
    }

    /** Returns the token with a secret, even if it is no longer valid; or null. */
    public @Nullable TokenInfo find(Secret secret) {
        String hash = TokenInfo.hash(secret);
        TokenInfo here = own.get(hash); // first, since it may be moving
        return shared().get(hash) instanceof TokenInfo token ? token : here;
    }

    /** Returns this node's own log. */
    public AuditLog log() {
        return log;
    }

    @Override
    public List<TokenInfo> tokens() {
        Map<String, TokenInfo> all = new HashMap<>(own);
        all.putAll(shared());
        return all.values().stream()
                .filter(token -> !token.revoked())
                .sorted(Comparator.comparing(TokenInfo::name))
                .toList();
    }

    @Override
    public NewToken createToken(String name, Role role, @Nullable Duration validity)
            throws InterruptedException {
        if (validity != null && (!validity.isPositive() || validity.compareTo(MAX_VALIDITY) > 0)) {
            throw CommandException.usage(
                    "a token must be valid for more than 0 seconds, and at most 100 years.");
        }
        Instant now = Instant.now().truncatedTo(ChronoUnit.SECONDS);
        TokenInfo token =
                new TokenInfo(name, role, now, validity == null ? null : now.plus(validity), false);
        Secret secret = newSecret();
        changing.lockInterruptibly();
        try {
            token.requireFreeName(own.values());
            if (cluster instanceof Cluster member) {
                commit(member, new TokenChange.CreateClientToken(TokenInfo.hash(secret), token));
            } else {
                store(TokenInfo.hash(secret), token);
            }
        } finally {
            changing.unlock();
        }
        return new NewToken(secret, token);
    }

    @Override
    public void revokeToken(String name) throws InterruptedException {
        boolean found = false;
        changing.lockInterruptibly();
        try {
            for (Map.Entry<String, TokenInfo> each : own.entrySet()) {
                if (each.getValue().holds(name)) {
                    store(each.getKey(), each.getValue().asRevoked());
                    found = true;
                }
            }
            if (cluster instanceof Cluster member
                    && member.store().latest().settings().tokens().values().stream()
                            .anyMatch(token -> token.holds(name))) {
                commit(member, new TokenChange.RevokeClientToken(name));
                found = true;
            }
        } finally {
            changing.unlock();
        }
        if (!found) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "there is no token '%s'; 'queztl token ls' lists the tokens."
                            // A long name may be the secret, given by mistake.
                            .formatted(name.matches(".*\\p{Alnum}{32}.*") ? Secret.HIDDEN : name));
        }
    }

    /** Adds a token whose secret was chosen elsewhere, unless it is known or revoked. */
    public void adopt(String hash, TokenInfo token) {
        changing.lock();
        try {
            if (!own.containsKey(hash) && !shared().containsKey(hash)) {
                store(hash, token);
            }
        } finally {
            changing.unlock();
        }
    }

    private void store(String hash, TokenInfo token) {
        files.put(hash, token);
        own.put(hash, token);
    }

    /** Returns when the change applies on every member that answers. */
    private void commit(Cluster member, TokenChange change) throws InterruptedException {
        ClusterState state = member.store().commit(change);
        Map<String, Long> _ =
                Survey.ask(
                        member,
                        state.members().keySet(),
                        node -> peer(member, node).awaitState(state.index()));
    }

    private AccessPeer peer(Cluster member, String node) {
        return node.equals(member.self())
                ? new Part(member)
                : member.peers().service(node, AccessPeer.class);
    }

    @Override
    public Audit audit(int limit) throws IOException, InterruptedException {
        if (limit < 1 || limit > MAX_ENTRIES) {
            throw CommandException.usage(
                    "the number of entries must be from 1 to %d.".formatted(MAX_ENTRIES));
        }
        if (!(cluster instanceof Cluster member)) {
            return new Audit(log.tail(limit), List.of());
        }
        Set<String> nodes = member.store().current().members().keySet();
        Map<String, List<AuditEntry>> logs =
                Survey.ask(member, nodes, node -> peer(member, node).entries(limit));
        List<AuditEntry> all = new ArrayList<>();
        logs.forEach((node, entries) -> entries.forEach(entry -> all.add(entry.on(node))));
        all.sort(Comparator.comparing(AuditEntry::time));
        return new Audit(
                all.subList(Math.max(0, all.size() - limit), all.size()),
                nodes.stream().filter(node -> !logs.containsKey(node)).sorted().toList());
    }

    /** Returns the part of one membership. */
    public ClusterPart join(Cluster joined) {
        Part part = new Part(joined);
        joined.peerServer().add(AccessPeer.class, part);
        cluster = joined;
        return part;
    }

    private final class Part implements ClusterPart, AccessPeer {
        private final Cluster member;

        Part(Cluster member) {
            this.member = member;
        }

        @Override
        public void reconcile(ClusterState state) throws InterruptedException {
            if (own.isEmpty()) {
                return;
            }
            changing.lockInterruptibly();
            try {
                for (Map.Entry<String, TokenInfo> each : Map.copyOf(own).entrySet()) {
                    member.store()
                            .commit(
                                    new TokenChange.AdoptClientToken(
                                            each.getKey(), each.getValue()));
                    files.remove(each.getKey());
                    own.remove(each.getKey());
                }
            } finally {
                changing.unlock();
            }
        }

        @Override
        public long awaitState(long index) throws InterruptedException {
            return member.store().await(index - 1, member.scaled(CATCH_UP)).index();
        }

        @Override
        public List<AuditEntry> entries(int limit) throws IOException {
            return log.tail(limit);
        }

        @Override
        public void close() {
            cluster = null;
        }
    }
}
