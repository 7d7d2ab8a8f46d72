package io.queztl.cluster.view;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;
import static org.awaitility.Awaitility.await;

import io.queztl.api.StopOptions;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmEvent;
import io.queztl.api.VmInfo;
import io.queztl.api.VmUpdate;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.state.MigrationChange;
import io.queztl.cluster.state.TestRecords;
import io.queztl.cluster.state.VmChange;
import io.queztl.node.LocalNode;
import io.queztl.node.Nodes;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;

/** Placement, names, lists and events, with VMs that never run. */
class ClusterNodeTest extends ViewFixture {
    @Test
    void homeWithoutACluster_getsALocalNodeThatRefusesOtherNodes() throws Exception {
        LocalNode alone = new TestMember("c").local;

        assertThat(Nodes.over(alone)).isSameAs(alone);
        assertFails(
                ErrorCode.INVALID_ARGUMENT,
                "in no cluster",
                () -> alone.create(vm("x").withNode("b")));
        assertThat(alone.create(vm("x").withNode(VmDefinition.LOCAL)).node()).isNull();
    }

    @Test
    void vmOnAnotherNode_isReachedByNameIdAndPrefix() throws Exception {
        VmInfo created = a.command().create(vm("web").withNode("b"));

        assertThat(created.node()).isEqualTo("b");
        assertThat(a.local.list(true)).isEmpty();
        for (String key : List.of("web", created.key(), created.key().substring(0, 8))) {
            assertThat(a.command().get(key)).isEqualTo(created).isEqualTo(b.command().get(key));
        }
        assertThat(a.command().list(true)).containsExactly(created);
        assertThat(a.command().stop("web", StopOptions.FORCE)).isFalse();
        a.command().update("web", VmUpdate.NONE.withSize(2L, null));
        assertThat(requireNonNull(b.local.inspect("web").definition()).spec().cpus()).isEqualTo(2);
        a.command().remove("web", false);
        assertThat(a.command().find("web")).isNull();
    }

    @Test
    void simultaneousCreates_getDistinctNamesAndAreSpread() throws Exception {
        List<Future<VmInfo>> creates = new ArrayList<>();
        for (int i = 0; i < 6; i++) {
            creates.add(inBackground(() -> a.daemon().create(vm(null))));
        }
        for (Future<VmInfo> create : creates) {
            create.get();
        }

        List<VmInfo> all = b.daemon().list(true);
        assertThat(all)
                .extracting(VmInfo::name)
                .containsExactlyInAnyOrder("vm1", "vm2", "vm3", "vm4", "vm5", "vm6");
        assertThat(all).extracting(VmInfo::node).contains("a", "b");
    }

    @Test
    void drainedAndSilentNodes_getNoVms() throws Exception {
        store.commit(new MigrationChange.SetDrained("a", true));
        assertThat(a.daemon().create(vm("x")).node()).isEqualTo("b");
        assertFails(
                ErrorCode.CONFLICT, "is drained", () -> b.daemon().create(vm("y").withNode("a")));

        store.commit(new MigrationChange.SetDrained("a", false));
        b.disconnect();
        assertThat(a.daemon().create(vm("y")).node()).isEqualTo("a");
        assertThat(a.daemon().create(vm("z")).node()).isEqualTo("a");
        assertFails(
                ErrorCode.UNAVAILABLE,
                "node 'b' does not answer",
                () -> a.daemon().create(vm("w").withNode("b")));
    }

    @Test
    void impossiblePlacement_isRefusedAndChangesNothing() throws Exception {
        VmDefinition huge = vm("x").withSpec(vm("x").spec().with(1, 500L << 30));
        VmDefinition tied =
                VmDefinition.of(
                        VmSpec.builder(new Guest.Kernel(folder.resolve("k"), null, null, LINUX))
                                .build());

        assertFails(ErrorCode.HOST_FAILURE, "too little memory", () -> a.command().create(huge));
        assertFails(
                ErrorCode.NOT_FOUND, "node 'c'", () -> a.command().create(vm("x").withNode("c")));
        assertFails(
                ErrorCode.INVALID_ARGUMENT,
                "it uses the kernel",
                () -> a.command().create(tied.withNode("b")));
        assertThat(records()).isEmpty();
        assertThat(a.command().create(tied).node()).isEqualTo("a");
        assertThat(a.command().create(tied).node()).isEqualTo("a");
    }

    @Test
    void withoutQuorum_onlyCallsThatTakeANameAreRefused() throws Exception {
        a.command().create(vm("web").withNode("b"));
        store.quorum(false);

        assertFails(ErrorCode.UNAVAILABLE, "--local", () -> a.command().create(vm("x")));
        assertFails(
                ErrorCode.UNAVAILABLE,
                "quorum",
                () -> a.command().update("web", VmUpdate.NONE.withName("www")));
        a.command().create(vm("mine").withNode(VmDefinition.LOCAL));
        assertThat(b.command().list(true))
                .extracting(VmInfo::name, VmInfo::node)
                .containsExactly(tuple("mine", "a"), tuple("web", "b"));
        b.command().remove("mine", false);
        a.command().remove("web", false);
        b.reconcile();
        assertThat(a.command().list(true)).isEmpty();
        assertThat(records()).containsExactly("web@b");

        store.quorum(true);
        b.reconcile();
        assertThat(records()).isEmpty();
    }

    @Test
    void nameOnAnyNode_isRefusedUntilItsVmIsRemoved() throws Exception {
        b.command().create(vm("web").withNode("b"));
        b.command().create(vm("local").withNode(VmDefinition.LOCAL));
        a.command().create(vm("db").withNode("a"));

        for (String name : List.of("web", "local")) {
            assertFails(
                    ErrorCode.CONFLICT,
                    "on node 'b'",
                    () -> a.command().create(vm(name).withNode("a")));
            assertFails(
                    ErrorCode.CONFLICT,
                    "on node 'b'",
                    () -> a.command().update("db", VmUpdate.NONE.withName(name)));
        }
        b.local.remove("web", false);

        assertThat(a.command().update("db", VmUpdate.NONE.withName("web")).node()).isEqualTo("a");
        assertThat(records()).containsExactly("web@a");
    }

    @Test
    void failedRenameAndFailedRun_giveTheNameBack() throws Exception {
        a.command().create(vm("web").withNode("b"));
        VmUpdate invalid = VmUpdate.NONE.withName("www").withSize(0L, null);
        // The store refuses this only after the name has been taken from the stopped VM.
        VmDefinition failing =
                vm("web").withNode("a").withLabels(Map.of("big", "x".repeat(4 << 20)));

        assertFails(ErrorCode.INVALID_ARGUMENT, "vCPUs", () -> a.command().update("web", invalid));
        assertFails(ErrorCode.INVALID_ARGUMENT, "labels", () -> a.daemon().run(failing, _ -> {}));

        assertThat(records()).containsExactly("web@b");
        assertThat(a.command().list(true)).extracting(VmInfo::name).containsExactly("web");
    }

    @Test
    void sameNameOnTwoOtherNodes_isNotGuessed() throws Exception {
        TestMember c = new TestMember("c").join(30);
        String id = a.local.create(vm("twin")).key();
        b.local.create(vm("twin"));

        assertFails(ErrorCode.CONFLICT, "nodes a, b", () -> c.command().remove("twin", true));
        assertThat(c.command().get(id).node()).isEqualTo("a");
        assertThat(b.command().get("twin").node()).isEqualTo("b");
    }

    @Test
    void hangingNode_hasUnknownVmsAndDoesNotBlockTheList() throws Exception {
        a.command().create(vm("web").withNode("b"));
        for (int i = 0; i < 999; i++) {
            store.commit(new VmChange.AddVm(TestRecords.vm("id" + i, "r" + i, "b")));
        }
        TestMember c = new TestMember("c").join(0.2);
        b.line = Line.HANGING;

        assertThat(c.command().list(false))
                .hasSize(1000)
                .allMatch(vm -> vm.state().equals(VmInfo.UNKNOWN) && "b".equals(vm.node()));
        assertThat(c.command().inspect("web").info().state()).isEqualTo(VmInfo.UNKNOWN);
        assertThat(requireNonNull(c.command().inspect("web").definition()).spec())
                .isEqualTo(vm(null).spec());
        assertFails(
                ErrorCode.UNAVAILABLE,
                "its node 'b' does not answer",
                () -> c.command().remove("web", true));
    }

    @Test
    void events_areMergedAndResumeAfterABrokenConnection() throws Exception {
        b.local.create(vm("first"));
        a.local.create(vm("second"));
        List<VmEvent> events = new CopyOnWriteArrayList<>();
        Future<Boolean> watch =
                inBackground(() -> {
                    a.command().watch(Instant.EPOCH, events::add, () -> events.size() < 5);
                    return true;
                });
        await().until(() -> events.size() == 2);
        b.local.create(vm("third"));
        await().until(() -> events.size() == 3);

        b.disconnect();
        b.local.remove("first", false);
        b.line = Line.UP;
        await().until(() -> events.size() == 4);
        new TestMember("c").join(30).local.create(vm("fifth"));
        watch.get();

        assertThat(events)
                .extracting(event -> event.event() + " " + event.name() + "@" + event.node())
                .containsExactly(
                        "create first@b",
                        "create second@a",
                        "create third@b",
                        "remove first@b",
                        "create fifth@c");
    }
}
