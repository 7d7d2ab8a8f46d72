package io.queztl.cluster.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.backup.BackupPlace;
import io.queztl.api.backup.RetentionChange;
import io.queztl.api.backup.ScheduleRequest;
import io.queztl.api.backup.VmSelection;
import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.rpc.RpcServer;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.QueztlVersion;
import io.queztl.base.Secret;
import io.queztl.base.files.Home;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.NodeHealth;
import io.queztl.cluster.member.VmShares;
import io.queztl.cluster.peer.Peers;
import io.queztl.cluster.replica.LedgerFormat;
import io.queztl.cluster.state.BackupChange;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Member;
import io.queztl.cluster.state.MemberChange;
import io.queztl.cluster.state.MemoryStore;
import io.queztl.cluster.state.PlaceUse;
import io.queztl.node.VmRegistry;
import io.queztl.store.backup.ScheduleBook;
import io.queztl.store.backup.Storages;
import io.queztl.store.cluster.MemberFile;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Test;

/** Three members that share a state without replication; the test runs their parts. */
class ClusterSchedulesTest extends BackupsFixture {
    private static final VmSelection ALL =
            new VmSelection(List.of(), List.of("tier"), false, false);
    private static final NodeHealth ALIVE = new NodeHealth(QueztlVersion.TEXT, 1, 0, 0, 0, 0);

    private final MemoryStore store = new MemoryStore();
    private final Map<String, Host> hosts = new TreeMap<>();
    private final Set<String> silent = ConcurrentHashMap.newKeySet();

    private record Host(Home home, Backups backups, BackupPart part) {
        SortedMap<String, ScheduleBook.Plan> plans() {
            return ScheduleBook.read(home).plans();
        }
    }

    private final class Calls implements Peers {
        @Override
        public <T> T service(String member, Class<T> type) {
            if (silent.contains(member)) {
                throw new CommandException(ErrorCode.UNAVAILABLE, "the daemon is starting.");
            }
            return type.cast(host(member).part());
        }

        @Override
        public <T> T service(String member, Class<T> type, Duration timeout) {
            return service(member, type);
        }
    }

    private Host host(String name) {
        return Objects.requireNonNull(hosts.get(name));
    }

    /** Makes the fixture's host a member, and continues on a new one. */
    private void join(String name, int version) throws IOException {
        store.commit(
                new MemberChange.AddMember(new Member(name, NodeAddress.parse(name), name, false)));
        store.commit(new MemberChange.SetVersion(name, version));
        new MemberFile(
                        MemberFile.VERSION,
                        "cluster",
                        name,
                        NodeAddress.parse(name),
                        Secret.of("key"))
                .write(home);
        Cluster cluster =
                new Cluster(
                        name,
                        node,
                        store,
                        new Calls(),
                        new RpcServer(home),
                        _ -> ALIVE,
                        1,
                        _ -> {},
                        new VmShares());
        Backups.Membership membership = new Backups.Membership(cluster, _ -> VmRegistry.NONE);
        Backups service =
                new Backups(
                        node,
                        node,
                        () -> membership,
                        Storages.of(home, () -> now),
                        () -> now,
                        printed::add);
        hosts.put(name, new Host(home, service, (BackupPart) service.join(cluster)));
        newHost();
    }

    private void joinThree(int version) throws IOException {
        for (String name : List.of("a", "b", "c")) {
            join(name, version);
        }
    }

    private void reconcile() throws InterruptedException {
        for (int pass = 0; pass < 2; pass++) {
            for (Host host : hosts.values()) {
                host.part().reconcile(store.current());
            }
        }
    }

    private BackupPlace secretPlace() {
        return new BackupPlace(place.location(), Map.of("RESTIC_PASSWORD", Secret.of("hunter2")));
    }

    private String schedule(Backups on, String name, long seconds) throws InterruptedException {
        RetentionChange one = new RetentionChange(1, null, null, null);
        return on.setSchedule(
                new ScheduleRequest(name, ALL, secretPlace(), seconds, one, 0L, false),
                printed::add);
    }

    private String stateAsStored() {
        return new LedgerFormat(home, ClusterState.VERSION).write(store.current());
    }

    @Test
    void secrets_areNotInTheState_andReachAMemberThatWasSilent() throws Exception {
        define("db", Map.of("tier", ""));
        joinThree(BackupChange.VERSION);
        silent.add("a");
        schedule(host("b").backups(), "nightly", 60);
        assertThat(printed).singleElement().asString().contains("node 'a' does not answer");
        assertThat(stateAsStored()).contains("nightly").doesNotContain("hunter2");

        silent.addAll(List.of("b", "c"));
        reconcile();
        host("a").backups().runDue();
        assertThat(host("a").backups().schedules(false).getFirst().problem()).contains("secrets");

        silent.remove("c");
        reconcile();
        assertThat(host("a").plans().get("nightly"))
                .extracting(ScheduleBook.Plan::place)
                .isEqualTo(secretPlace());
        silent.clear();
        host("c").backups().removeSchedule("nightly", printed::add);
        assertThat(hosts.values())
                .allMatch(each -> ScheduleBook.read(each.home()).secrets().isEmpty());
    }

    @Test
    void withoutAQuorum_backupsGoOn_butNothingExpiresOrIsCreated() throws Exception {
        define("db", Map.of("tier", ""));
        joinThree(BackupChange.VERSION);
        Backups a = host("a").backups();
        schedule(a, "nightly", 60);
        store.quorum(false);
        for (int i = 0; i < 2; i++) {
            now = now.plusSeconds(60);
            a.runDue();
        }
        assertThat(a.list(place)).hasSize(2);
        assertThatThrownBy(() -> schedule(a, "other", 60)).hasMessageContaining("quorum");
        assertThatThrownBy(() -> a.create("db", place("new"), false, _ -> {}))
                .hasMessageContaining("too few nodes answer");
        a.init(place("new"));

        store.quorum(true);
        reconcile();
        now = now.plusSeconds(60);
        a.runDue();
        assertThat(a.list(place)).hasSize(1);
        Files.move(folder.resolve("new"), folder.resolve("unmounted"));
        assertThatThrownBy(() -> host("b").part().prepare(place("new")))
                .hasMessageContaining("used before");
        assertThat(store.current().settings().places().values())
                .containsOnly(new PlaceUse(true, null));
    }

    @Test
    void memberThatJoinsWithANameInUse_replacesNoSchedule() throws Exception {
        joinThree(BackupChange.VERSION);
        schedule(host("a").backups(), "nightly", 60);
        now = now.plusSeconds(1);
        schedule(backups, "nightly", 120);
        join("d", BackupChange.VERSION);
        reconcile();
        assertThat(host("b").plans().values())
                .extracting(ScheduleBook.Plan::everySeconds)
                .containsExactly(60L, 120L);
        assertThat(host("d").plans()).isEqualTo(host("b").plans());
    }

    @Test
    void upgrade_movesTheLatestChangesOfAllBooksIntoTheState() throws Exception {
        joinThree(BackupChange.VERSION - 1);
        schedule(host("a").backups(), "removed", 60);
        silent.add("c");
        host("b").backups().removeSchedule("removed", _ -> {});
        schedule(host("b").backups(), "nightly", 60);
        reconcile();
        assertThat(store.current().settings().schedules()).isEmpty();
        assertThat(host("c").plans()).containsOnlyKeys("removed");

        silent.clear();
        for (String name : hosts.keySet()) {
            store.commit(new MemberChange.SetVersion(name, BackupChange.VERSION));
        }
        reconcile();
        assertThat(stateAsStored()).contains("nightly").doesNotContain("hunter2");
        for (Host host : hosts.values()) {
            assertThat(host.plans().values())
                    .singleElement()
                    .matches(plan -> plan.byId() && plan.place().equals(secretPlace()));
        }
    }

    @Test
    void stateThatIsEmptyOrOld_removesNoSchedule() throws Exception {
        joinThree(BackupChange.VERSION);
        ClusterState old = store.current();
        schedule(host("a").backups(), "nightly", 60);
        host("b").part().reconcile(ClusterState.EMPTY);
        host("b").part().reconcile(old);
        assertThat(host("b").plans()).containsOnlyKeys("nightly");
    }
}
