package io.queztl.cluster.view;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.api.Node;
import io.queztl.api.StreamRequest;
import io.queztl.api.VmExit;
import io.queztl.api.VmInfo;
import io.queztl.api.control.VmStream;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.cluster.state.MigrationChange;
import io.queztl.cluster.state.VmRecord;
import io.queztl.node.VmPresence;
import io.queztl.store.vm.Place;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** This JVM plays the runners: it holds a VM's lock, writes its log, and hands its folder over. */
class FollowersTest extends ViewFixture {
    private final StringBuilder written = new StringBuilder();
    private TestMember owner;
    private VmLock runner;
    private long epoch;

    private record Follower(ByteArrayOutputStream out, Future<Boolean> ended) {}

    @BeforeEach
    void startVm() throws IOException {
        owner = a;
        a.command().create(vm("web").withNode("a"));
        runner = VmLock.take(a.local.store().get("web"));
        runner.started("web", _ -> {});
        print("first");
    }

    @AfterEach
    void endVm() {
        runner.close();
    }

    private void print(String line) throws IOException {
        written.append(line).append('\n');
        Files.writeString(
                runner.vm().log(),
                line + "\n",
                StandardOpenOption.CREATE,
                StandardOpenOption.APPEND);
    }

    private void exit(int status) {
        runner.ended(status, "exited", true);
        runner.close();
    }

    private static Follower follow(Node node, StreamRequest.Logs request) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        VmStream log = node.open("web", request);
        return new Follower(
                out,
                inBackground(() -> {
                    try (log) {
                        return log.copyTo(out, out, () -> true);
                    }
                }));
    }

    /** Hands the VM over, and leaves the commit to the caller. */
    private void handOver(TestMember target) throws IOException {
        StoredVm source = runner.vm();
        String migration = "m" + ++epoch;
        store.commit(
                new MigrationChange.BeginMigration(
                        source.id(),
                        owner.name,
                        new VmRecord.Migration(migration, target.name, epoch)));
        source.place(new Place(epoch, Place.State.LEAVING, migration));
        print("leaving " + owner.name);
        StoredVm copy =
                StoredDefinition.create(
                        target.local.home(),
                        source.id(),
                        vm(null),
                        vm -> {
                            Files.copy(source.log(), vm.log());
                            vm.place(new Place(epoch, Place.State.HERE, migration));
                        });
        VmLock next = VmLock.take(copy);
        next.started("web", _ -> {});
        source.place(new Place(epoch, Place.State.LEFT, migration));
        runner.close();
        owner.local.store().discard(source);
        runner = next;
        owner = target;
        print("arrived at " + owner.name);
    }

    private void commit() {
        store.commit(new MigrationChange.CommitMigration(runner.vm().id(), "m" + epoch));
    }

    @Test
    void followersOnEveryNode_continueAcrossMigrations() throws Exception {
        TestMember c = new TestMember("c").join(30);
        List<Follower> logs = new ArrayList<>();
        List<Future<VmExit>> waits = new ArrayList<>();
        for (Node node : List.of(a.command(), a.daemon(), b.command(), c.command())) {
            logs.add(follow(node, new StreamRequest.Logs(null, true)));
            waits.add(inBackground(() -> node.await("web")));
        }
        Follower tail = follow(b.command(), new StreamRequest.Logs(0L, true));

        for (TestMember target : List.of(b, a, c, b)) {
            handOver(target);
            for (Follower log : logs) {
                await().until(() -> log.ended().isDone() || log.out().size() >= written.length());
            }
            commit();
        }
        assertThat(waits).noneMatch(Future::isDone);
        print("last");
        exit(7);

        for (Follower log : logs) {
            assertThat(log.ended().get()).isTrue();
            assertThat(log.out().toString(UTF_8)).isEqualTo(written.toString());
        }
        assertThat(tail.ended().get()).isTrue();
        assertThat("first\n" + tail.out().toString(UTF_8)).isEqualTo(written.toString());
        for (Future<VmExit> wait : waits) {
            assertThat(wait.get().status()).isEqualTo(7);
        }
    }

    @Test
    void migrationThatIsNotCommitted_andASilentSource_callsReachTheTarget() throws Exception {
        TestMember c = new TestMember("c").join(30);
        handOver(b);
        a.disconnect();

        assertThat(c.command().get("web").node()).isEqualTo("b");
        assertThat(c.command().list(true)).extracting(VmInfo::node).containsExactly("b");
    }

    @Test
    void sourcesSocketThatOutlivesTheHandOver_isNoTransientVm() throws Exception {
        Path socket = RuntimeFolder.of(a.local.home()).socket("web");
        try (ServerSocketChannel control = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
            control.bind(UnixDomainSocketAddress.of(socket));
            assertThat(a.local.presence("web"))
                    .isEqualTo(new VmPresence(runner.vm().id(), true, false));

            runner.vm().place(new Place(1, Place.State.LEFT, "m1"));

            assertThat(a.local.presence("web")).isNull();
        }
    }

    @Test
    void ownersDaemonRestarts_followersReconnect() throws Exception {
        Follower log = follow(b.command(), new StreamRequest.Logs(null, true));
        await().until(() -> log.out().size() > 0);

        a.disconnect();
        print("unheard");
        Thread.sleep(300);
        a.line = Line.UP;
        exit(0);

        assertThat(log.ended().get()).isTrue();
        assertThat(log.out().toString(UTF_8)).isEqualTo("first\nunheard\n");
    }

    @Test
    void removedVm_endsItsFollowers() throws Exception {
        Follower remote = follow(b.command(), new StreamRequest.Logs(null, true));
        Follower local = follow(a.command(), new StreamRequest.Logs(null, true));

        exit(0);
        a.local.remove("web", false);
        b.local.create(vm("web"));

        for (Follower log : List.of(remote, local)) {
            assertThat(log.ended().get()).isTrue();
            assertThat(log.out().toString(UTF_8)).isEqualTo("first\n");
        }
    }
}
