package io.queztl.cluster.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.spec.Restart;
import io.queztl.store.backup.Manifest;
import io.queztl.store.vm.VmMetadata;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class StartOrderTest {
    /**
     * @param state {@code running}, {@code stopped} by a command, or {@code finished} by itself
     */
    private static Restored vm(String name, String state, String dependencies, boolean oneOff) {
        Map<String, String> labels =
                Map.of(
                        "com.docker.compose.service",
                        name,
                        "com.docker.compose.depends_on",
                        dependencies,
                        "com.docker.compose.oneoff",
                        oneOff ? "True" : "False");
        VmMetadata metadata =
                new VmMetadata(
                        Instant.EPOCH,
                        Path.of("/"),
                        Restart.parse("no"),
                        !state.equals("stopped"),
                        labels);
        Manifest.Vm vm =
                new Manifest.Vm(
                        name, metadata, "", List.of(), List.of(), Map.of(), List.of(), Map.of());
        Manifest manifest =
                new Manifest(
                        name,
                        Instant.EPOCH,
                        state.equals("running") ? "frozen" : "stopped",
                        vm,
                        "",
                        Map.of(),
                        0,
                        null,
                        null);
        return new Restored(name, name, new Chosen(name, manifest, name), false);
    }

    private List<String> order(boolean single, Restored... vms) {
        return new StartOrder(List.of(vms), single)
                .steps().stream()
                        .map(step -> (step.vm().name() + " " + step.condition()).strip())
                        .toList();
    }

    @Test
    void set_startsWhatWasRunningAndItsStoppedServices_butNoJob() {
        assertThat(
                        order(
                                false,
                                vm(
                                        "app",
                                        "running",
                                        "db:service_healthy:false,migrate:service_completed_successfully:false,seed:service_started:false",
                                        false),
                                vm("db", "stopped", "", false),
                                vm("import", "running", "", true),
                                vm("migrate", "stopped", "", false),
                                vm("retired", "stopped", "", false),
                                vm("seed", "finished", "", false)))
                .containsExactly("db", "db service_healthy", "app");
    }

    @Test
    void vmThatIsNamedAlone_startsWhateverItsState() {
        assertThat(order(true, vm("seed", "finished", "", false))).containsExactly("seed");
    }
}
