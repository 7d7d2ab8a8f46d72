package io.queztl.cluster.member;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.awaitility.Awaitility.await;

import io.queztl.api.access.TokenInfo;
import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.rpc.RpcClient;
import io.queztl.base.ErrorCode;
import io.queztl.base.Secret;
import io.queztl.base.tls.Identity;
import io.queztl.base.tls.MutualTls;
import io.queztl.base.tls.TlsConnection;
import io.queztl.cluster.peer.TlsPeers;
import io.queztl.cluster.raft.Replication;
import io.queztl.cluster.state.ClusterState;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;

/** Who becomes a member, and who does not. */
class AdmissionTest extends NodesFixture {
    private static final Duration LIMIT = Duration.ofMinutes(1);

    @Test
    void refusedJoin_hasOneClearError_andChangesNothing() throws Exception {
        TestNode a = founder();
        Secret used = a.token();
        TestNode b = node();
        b.join(used);
        Secret expired = a.service().token(Duration.ofMillis(1));
        Secret good = a.token();
        JoinToken parsed = JoinToken.parse(good);
        Secret wrong = JoinToken.issue(a.address, parsed.fingerprint()).encode();
        Secret impostor =
                new JoinToken(a.address, Identity.generate().fingerprint(), parsed.secret())
                        .encode();
        ClusterState before = a.store().latest();
        TestNode c = node();
        MemberService service = c.service();

        refused(
                ErrorCode.INVALID_ARGUMENT,
                "invalid join token",
                () -> c.join(Secret.of(good.reveal().substring(1))));
        refused(
                ErrorCode.INVALID_ARGUMENT,
                "invalid join token",
                () ->
                        c.join(
                                Secret.of(
                                        good.reveal()
                                                .replace(
                                                        parsed.secret().reveal(),
                                                        "A".repeat(22)))));
        refused(ErrorCode.INVALID_ARGUMENT, "does not know this join token", () -> c.join(wrong));
        refused(ErrorCode.CONFLICT, "has been used", () -> c.join(used));
        refused(ErrorCode.CONFLICT, "has expired", () -> c.join(expired));
        refused(ErrorCode.CONFLICT, "certificate is not trusted", () -> c.join(impostor));
        refused(
                ErrorCode.CONFLICT,
                "already has a node 'b'",
                () -> service.join(good, "b", c.address, _ -> {}));
        refused(
                ErrorCode.INVALID_ARGUMENT,
                "invalid node name 'c d'",
                () -> service.join(good, "c d", c.address, _ -> {}));
        refused(
                ErrorCode.HOST_FAILURE,
                "cannot listen on " + b.address.host(),
                () -> service.join(good, "c", b.address, _ -> {}));
        refused(
                ErrorCode.CONFLICT,
                "node 'b' has the address",
                () -> service.join(good, "c", new NodeAddress(b.address.host(), 7460), _ -> {}));
        refused(
                ErrorCode.INVALID_ARGUMENT,
                "other nodes cannot connect to 0.0.0.0",
                () -> service.join(good, "c", NodeAddress.parse("0.0.0.0"), _ -> {}));
        refused(ErrorCode.CONFLICT, "in a cluster already", () -> b.join(good));
        refused(ErrorCode.CONFLICT, "in a cluster already", () -> b.service().init("b", null));
        refused(ErrorCode.CONFLICT, "in no cluster", c::token);

        assertThat(a.store().latest()).isEqualTo(before);
        assertThat(c.files()).doesNotExist();
        assertThat(service.status()).isNull();
        assertThat(Files.getPosixFilePermissions(a.files()))
                .isEqualTo(PosixFilePermissions.fromString("rwx------"));
        a.stop();
        assertThat(a.files().resolve("state.json"))
                .content()
                .contains(TokenInfo.hash(parsed.secret()))
                .doesNotContain(parsed.secret().reveal());
    }

    @Test
    void strangersCertificate_reachesNeitherTheStateNorRaft() throws Exception {
        TestNode a = founder();
        Identity stranger = Identity.generate();
        String fingerprint = a.store().current().member("a").fingerprint();

        try (RpcClient client = TlsPeers.client(a.home, stranger, "a", a.address, fingerprint)) {
            refused(
                    ErrorCode.CONFLICT,
                    "does not know this node's certificate",
                    () -> client.proxy(Replication.class, LIMIT).follow(0, Duration.ZERO));
        }
        MutualTls tls = new MutualTls(stranger, fingerprint::equals);
        assertThatIOException()
                .isThrownBy(() -> {
                    try (TlsConnection raft = tls.connect(a.address.raft(), LIMIT)) {
                        assertThat(raft.in().read()).as("the first byte").isEqualTo(256);
                    }
                });
    }

    @Test
    void joinThatDiesAfterItsAdmission_canBeRepeated() throws Exception {
        TestNode a = founder();
        TestNode b = node();
        Secret token = a.token();
        Path hold = Files.createFile(b.folder.resolve("join-admitted"));
        FutureTask<?> join = new FutureTask<>(() -> b.join(token));
        Thread thread = Thread.ofPlatform().start(join);
        await("the admission").until(() -> Files.exists(b.folder.resolve("join-admitted.reached")));
        thread.interrupt();
        thread.join();
        Files.delete(hold);
        assertThat(b.isMember()).isFalse();
        b.start();

        refused(
                ErrorCode.CONFLICT,
                "has begun to join as 'b'",
                () -> b.service().join(a.token(), "other", b.address, _ -> {}));
        assertThat(b.join(token).nodes()).hasSize(2).allMatch(node -> node.reachable());
    }

    @Test
    void damagedFiles_areNamed_andLeaveWithForceDeletesThem() throws Exception {
        TestNode a = founder();
        a.stop();
        Files.writeString(a.files().resolve("state.json"), "{\"version\":1,");
        a.start();

        refused(ErrorCode.HOST_FAILURE, "state.json", a::status);
        refused(ErrorCode.HOST_FAILURE, "state.json", () -> a.service().leave(null, false));
        assertThat(a.service().leave(null, true)).isFalse();
        assertThat(a.files()).doesNotExist();
        assertThat(a.service().init("a", a.address).quorum()).isTrue();
    }
}
