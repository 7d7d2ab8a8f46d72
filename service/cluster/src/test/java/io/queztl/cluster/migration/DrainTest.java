package io.queztl.cluster.migration;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.cluster.DrainResult;
import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.cluster.MigrationProgress;
import io.queztl.api.cluster.MigrationResult;
import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.scheduler.Demand;
import io.queztl.cluster.scheduler.NodeLoad;
import io.queztl.cluster.state.MemoryStore;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

final class DrainTest {
    private static final long GIB = 1L << 30;

    private final FakeSource source = new FakeSource();

    /** A node whose VMs migrate at once, unless a test has listed a failure. */
    private static final class FakeSource implements MigrationSource {
        final List<Resident> vms = new ArrayList<>();
        final Map<String, CommandException> refusals = new HashMap<>();
        final Map<String, NodeLoad> loads = new TreeMap<>();
        @Nullable String cancelled;

        @Override
        public MigrationResult migrate(
                String vm,
                @Nullable String target,
                MigrationOptions options,
                Consumer<MigrationProgress> progress) {
            if (refusals.get(vm + ">" + target) instanceof CommandException refusal) {
                throw refusal;
            }
            if (options.accelerator() == AcceleratorChoice.KVM && !"c".equals(target)) {
                throw new CommandException(ErrorCode.HOST_FAILURE, "another CPU.");
            }
            if (!options.check()) {
                if (vm.equals(cancelled)) {
                    throw MigrationErrors.cancelled(vm);
                }
                Resident resident =
                        vms.stream().filter(each -> vm.equals(each.id())).findAny().orElseThrow();
                vms.remove(resident);
                loads.computeIfPresent(target, (_, load) -> load.plus(resident.demand()));
            }
            return new MigrationResult(vm, "a", target, true, 0, 0, 0, 0, 0);
        }

        @Override
        public void cancel(String vm, boolean force) {
            cancelled = vm;
        }

        @Override
        public List<Resident> residents() {
            return List.copyOf(vms);
        }

        @Override
        public List<String> sharedVms() {
            return List.of();
        }

        @Override
        public int anchoredConnections() {
            return 3;
        }
    }

    private DrainResult drain(String... vms) throws Exception {
        for (String node : TestStates.NODES) {
            source.loads.put(node, new NodeLoad(node, false, false, 4, 4 * GIB, 0, 0, 2 * GIB));
        }
        for (String vm : vms) {
            source.vms.add(new MigrationSource.Resident(vm, vm, new Demand(1, GIB), "software"));
        }
        return new Drain(
                        "a",
                        source,
                        new MemoryStore(),
                        () -> List.copyOf(source.loads.values()),
                        MigrationOptions.DEFAULT,
                        _ -> {})
                .run();
    }

    @Test
    void moreVmsThanFit_areSpreadAndTheRestIsReported() throws Exception {
        source.vms.add(new MigrationSource.Resident(null, "transient", new Demand(0, 0), null));
        DrainResult result = drain("v1", "v2", "v3", "v4", "v5");
        assertThat(result.migrated())
                .extracting(MigrationResult::target)
                .containsExactly("b", "c", "b", "c");
        assertThat(result.failed()).containsOnlyKeys("transient", "v5");
        assertThat(result.failed().get("v5")).contains("too little memory");
        assertThat(result.anchoredConnections()).isEqualTo(3);
    }

    @Test
    void bestNodeRefuses_theNextIsTried() throws Exception {
        CommandException full = new CommandException(ErrorCode.HOST_FAILURE, "the disk is full.");
        List.of("v1>b", "v2>b", "v2>c").forEach(pair -> source.refusals.put(pair, full));
        DrainResult result = drain("v1", "v2");
        assertThat(result.migrated()).extracting(MigrationResult::target).containsExactly("c");
        assertThat(result.failed()).containsExactly(Map.entry("v2", "the disk is full."));
    }

    @Test
    void cancelledMigration_stopsTheDrain() throws Exception {
        source.cancel("v2", false);
        DrainResult result = drain("v1", "v2", "v3");
        assertThat(result.migrated()).extracting(MigrationResult::vm).containsExactly("v1");
        assertThat(result.failed()).containsOnlyKeys("v2", "v3");
    }

    @Test
    void guestsUnderKvm_stayUnderKvm_whileThereIsRoom() throws Exception {
        for (String vm : List.of("v1", "v2", "v3")) {
            source.vms.add(new MigrationSource.Resident(vm, vm, new Demand(1, GIB), "kvm"));
        }
        assertThat(drain().migrated())
                .extracting(MigrationResult::target)
                .containsExactly("c", "c", "b");
    }
}
