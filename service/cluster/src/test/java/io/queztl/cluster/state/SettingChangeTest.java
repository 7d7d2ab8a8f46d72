package io.queztl.cluster.state;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.base.CommandException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Settings, node labels, and the placement rules that the state machine enforces. */
class SettingChangeTest {
    private final MemoryStore store = new MemoryStore();

    @BeforeEach
    void addMembers() {
        for (String name : List.of("a", "b")) {
            store.commit(
                    new MemberChange.AddMember(
                            new Member(name, new NodeAddress(name, 1), name, false)));
        }
    }

    private void refused(Change change, String text) {
        assertThatThrownBy(() -> store.commit(change))
                .isInstanceOf(CommandException.class)
                .hasMessageContaining(text);
    }

    @ParameterizedTest
    @CsvSource({
        "cpu-overcommit,0",
        "cpu-overcommit,NaN",
        "memory-overcommit,1e3",
        "memory-overcommit,-1",
        "rebalance,yes",
        "rebalance-moves,0",
        "rebalance-interval,99999999999"
    })
    void invalidValue_isRefused(String key, String value) {
        refused(
                new SettingChange.Configure(key, value),
                "invalid value '%s' for '%s'; expected".formatted(value, key));
    }

    @Test
    void setting_isSetAndUnset() {
        refused(
                new SettingChange.Configure("cpu", "1"),
                "unknown cluster setting 'cpu'; expected one of ");
        assertThat(
                        store.commit(new SettingChange.Configure("cpu-overcommit", "1.5"))
                                .settings()
                                .number(Setting.CPU_OVERCOMMIT))
                .isEqualTo(1.5);
        assertThat(store.commit(new SettingChange.Configure("cpu-overcommit", null)).settings())
                .isEqualTo(Settings.NONE);
    }

    @Test
    void labels_areChecked_andLeaveWithTheirNode() {
        refused(
                new SettingChange.LabelNode("c", Map.of("ssd", ""), List.of()),
                "not in the cluster");
        refused(
                new SettingChange.LabelNode("b", Map.of("zone", "a b"), List.of()),
                "invalid value");
        refused(new SettingChange.LabelNode("b", Map.of(), List.of("ssd")), "has no label 'ssd'");
        assertThat(
                        store.commit(new SettingChange.LabelNode("b", Map.of("ssd", ""), List.of()))
                                .settings()
                                .labels("b"))
                .containsOnlyKeys("ssd");

        store.commit(new MemberChange.Leave("b", false));
        assertThat(store.commit(new MemberChange.RemoveMember("b")).settings())
                .isEqualTo(Settings.NONE);
    }

    @Test
    void antiAffinity_holdsAgainstSimultaneousPlacements_andMigrations() {
        PlacementSpec shy =
                new PlacementSpec(PlacementSpec.Ha.OFF, Map.of(), List.of(), List.of("y"), null);
        Change first = new VmChange.AddVm(TestRecords.vm("1", "x", "a").withPlacement(shy));
        store.commit(first);

        refused(
                new VmChange.AddVm(TestRecords.vm("2", "y", "a")),
                "node 'a' has VM 'x' (anti-affinity)");
        Change second = new VmChange.AddVm(TestRecords.vm("2", "y", "b"));
        store.commit(second);
        refused(
                new MigrationChange.BeginMigration("1", "a", new VmRecord.Migration("m", "b", 2)),
                "node 'b' has VM 'y'");
        assertThat(List.of(first.version(), second.version())).containsExactly(2, 1);
    }

    @Test
    void reason_survivesAnAbortedMigration_butNotACompletedOne() {
        store.commit(new VmChange.AddVm(TestRecords.vm("1", "x", "a")));
        Change explain = new VmChange.ExplainVm("1", "a", new VmRecord.Reason("chosen", true));
        store.commit(explain);
        store.commit(
                new MigrationChange.BeginMigration("1", "a", new VmRecord.Migration("m", "b", 2)));
        assertThat(store.commit(new MigrationChange.AbortMigration("1", "m")).vms().values())
                .allMatch(VmRecord::isMovable);

        store.commit(
                new MigrationChange.BeginMigration("1", "a", new VmRecord.Migration("n", "b", 3)));
        store.commit(new MigrationChange.CommitMigration("1", "n"));
        assertThat(store.commit(explain).vms().values()).noneMatch(VmRecord::isMovable);
    }
}
