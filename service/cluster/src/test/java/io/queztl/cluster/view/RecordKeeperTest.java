package io.queztl.cluster.view;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.api.VmDefinition;
import io.queztl.api.VmUpdate;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.FileTrees;
import io.queztl.cluster.member.Creations;
import io.queztl.cluster.state.Damage;
import io.queztl.cluster.state.FailoverChange;
import io.queztl.cluster.state.MigrationChange;
import io.queztl.cluster.state.TestRecords;
import io.queztl.cluster.state.VmChange;
import io.queztl.cluster.state.VmRecord;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import java.nio.file.Files;
import java.time.Duration;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;

class RecordKeeperTest extends ViewFixture {
    @Test
    void vmsFromBeforeTheJoin_areRegisteredUnlessContainersOrNamedLikeAnother() throws Exception {
        a.command().create(vm("taken").withNode("a"));
        TestMember c = new TestMember("c");
        c.local.create(vm("old"));
        c.local.create(vm("taken"));
        c.local.create(
                vm("container"),
                VmStore.newId(),
                vm -> Files.writeString(vm.folder().resolve("container.json"), "{}"));
        Thread.sleep(50); // file times are coarse
        c.join(30).command().create(vm("later").withNode(VmDefinition.LOCAL));

        c.reconcile();
        c.reconcile();

        assertThat(records()).containsExactly("old@c", "taken@a");
        assertThat(log).singleElement().asString().contains("'taken'", "on node 'a'");
        assertThat(b.command().list(true)).hasSize(5);
        b.service("c", VmOwner.class).register("later");
        assertThat(records()).contains("later@c");
    }

    @Test
    void changesWithoutTheDaemon_reachTheRecordsAndThenNothingIsCommitted() throws Exception {
        String id = a.command().create(vm("web").withNode("a")).key();
        a.command().create(vm("gone").withNode("a"));
        long created = store.current().index();
        a.reconcile();
        assertThat(store.current().index()).isEqualTo(created);

        a.local.remove("gone", false);
        Thread.sleep(50); // file times are coarse
        a.local.update("web", VmUpdate.NONE.withName("gone").withSize(3L, 64 * MIB));
        a.reconcile();

        assertThat(records()).containsExactly("gone@a");
        VmRecord record = requireNonNull(store.current().vms().get(id));
        assertThat(record.cpus()).isEqualTo(3);
        assertThat(
                        requireNonNull(VmRecords.definition(record, a.local.home()))
                                .spec()
                                .memoryBytes())
                .isEqualTo(64 * MIB);
        long followed = store.current().index();
        a.reconcile();
        assertThat(store.current().index()).isEqualTo(followed);
    }

    @Test
    void recordsThatAKilledDaemonLeft_freeTheirNames() throws Exception {
        String unnamed = VmStore.newId();
        String unborn = VmStore.newId();
        new Creations(a.local.home()).begin(unborn);
        store.commit(new VmChange.AddVm(TestRecords.vm(unborn, "early", "a")));
        store.commit(new VmChange.AddVm(TestRecords.vm(unnamed, "late", "a")));
        StoredDefinition.create(a.local.home(), unnamed, vm(null), _ -> {});

        b.command().create(vm("early").withNode("b"));
        b.command().create(vm("late").withNode("b"));

        assertThat(records())
                .containsExactlyInAnyOrder("early@b", "late@b", unnamed.substring(0, 12) + "@a");
    }

    @Test
    void missingFolder_keepsItsRecord_untilAUserRemovesTheVm() throws Exception {
        String lost = a.command().create(vm("lost").withNode("a")).key();
        a.command().create(vm("removed").withNode("a"));
        FileTrees.deleteQuietly(a.local.store().path(lost));
        a.local.remove("removed", false);

        a.reconcile();

        assertThat(records()).containsExactly("lost@a");
        assertThat(a.local.store().removals().list()).isEmpty();
        assertThat(new Creations(a.local.home()).list()).isEmpty();

        store.commit(new FailoverChange.ReportDamage(lost, 0, Damage.MISSING));
        assertThat(b.command().list(true).getFirst().reason()).contains("on node 'a' is missing");
        assertFails(ErrorCode.UNAVAILABLE, "is missing", () -> b.command().start("lost", _ -> {}));
        b.command().remove(b.command().resolve("lost").key(), false);
        assertThat(records()).isEmpty();
    }

    @Test
    void newcomerWithHa_getsARecord() throws Exception {
        VmDefinition ha = vm(null).withPlacement(PlacementSpec.DEFAULT.withHa(PlacementSpec.Ha.ON));
        StoredVm vm =
                a.local
                        .store()
                        .name(
                                StoredDefinition.create(
                                        a.local.home(), VmStore.newId(), ha, _ -> {}),
                                "db");
        a.reconcile();
        assertThat(records()).isEmpty();

        vm.newcomer(true);
        a.reconcile();

        assertThat(records()).containsExactly("db@a");
        assertThat(vm.isNewcomer()).isFalse();
    }

    @Test
    void migratingVmWithoutAFolder_keepsItsRecord() throws Exception {
        String id = VmStore.newId();
        store.commit(new VmChange.AddVm(TestRecords.vm(id, "web", "a")));
        store.commit(
                new MigrationChange.BeginMigration(id, "a", new VmRecord.Migration("m", "b", 2)));

        a.reconcile();
        b.reconcile();

        assertThat(records()).containsExactly("web@a");
        assertThat(a.command().list(true).getFirst().state()).isEqualTo("migrating");
    }

    @Test
    void passesDuringCreatesAndRenames_loseNoRecord() throws Exception {
        Future<Boolean> work =
                inBackground(() -> {
                    for (int i = 0; i < 10; i++) {
                        a.daemon().create(vm("x" + i).withNode("a"));
                        a.daemon().update("x" + i, VmUpdate.NONE.withName("y" + i));
                    }
                    return true;
                });
        await("the creates and renames")
                .pollInterval(Duration.ofMillis(1))
                .until(() -> {
                    a.reconcile();
                    return work.isDone();
                });
        work.get();

        assertThat(records()).hasSize(10).allMatch(record -> record.matches("y[0-9]@a"));
        assertThat(store.current().index())
                .as("2 members, 10 creates with their reasons, 10 renames")
                .isEqualTo(32);
    }
}
