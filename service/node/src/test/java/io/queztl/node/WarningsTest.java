package io.queztl.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.StopOptions;
import io.queztl.api.VmDetails;
import io.queztl.api.VmEvent;
import io.queztl.api.spec.Restart;
import io.queztl.base.files.Home;
import io.queztl.store.vm.Health;
import io.queztl.store.vm.ReadyNote;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.store.vm.VmMetadata;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Failures that a node continues after reach {@code inspect} and the events. */
class WarningsTest {
    @TempDir Path folder;

    private LocalNode node() {
        return new LocalNode(
                new Home(
                        Map.of(
                                "XDG_DATA_HOME",
                                folder.toString(),
                                "XDG_RUNTIME_DIR",
                                folder.toString(),
                                "XDG_CACHE_HOME",
                                folder.toString())));
    }

    private StoredVm create(String name) {
        VmStore store = node().store();
        return store.name(store.create(VmMetadata.now(Restart.NO), "{\"version\":1}"), name);
    }

    private static void block(Path file) throws IOException {
        Files.deleteIfExists(file);
        Files.createDirectories(file.resolve("inside"));
    }

    private List<String> warnings(String vm) {
        return Objects.requireNonNull(node().inspect(vm).warnings()).stream()
                .map(VmDetails.Warning::message)
                .toList();
    }

    @Test
    void stopThatTheNodeCannotRecord_isAWarning() throws Exception {
        create("other");
        block(create("web").folder().resolve("vm.json"));

        node().stop("web", StopOptions.FORCE);

        assertThat(warnings("web"))
                .isNotEmpty()
                .allSatisfy(each ->
                        assertThat(each)
                                .startsWith("VM 'web': cannot record the stop: ")
                                .contains("its restart policy may start it again"));
        assertThat(warnings("other")).isEmpty();
        List<VmEvent> events = new ArrayList<>();
        node().watch(Instant.EPOCH, events::add, () -> false);
        assertThat(events.getLast().event()).isEqualTo(VmEvent.WARNING);
        assertThat(events.getLast().message()).isEqualTo(warnings("web").getLast());
    }

    @Test
    void recordsThatTheLockCannotWrite_areWarnings() throws Exception {
        StoredVm vm = create("web");
        try (VmLock lock = VmLock.take(vm)) {
            for (String file : List.of("vm.json", "run.json", "health.json")) {
                block(vm.folder().resolve(file));
            }
            lock.suppressRestart();
            lock.health(Health.UNKNOWN);
            lock.ended(0, "stopped", false);
        }

        assertThat(warnings("web"))
                .extracting(each -> each.split(": ", -1)[1])
                .containsExactly(
                        "cannot record the stop",
                        "cannot record its health",
                        "cannot record its end");
    }

    @Test
    void failureForADeletedVm_isNoWarning() throws Exception {
        StoredVm vm = create("web");
        node().remove("web", true);

        new ReadyNote("", "").save(vm);

        assertThat(folder.resolve("queztl/vms/events")).content().doesNotContain("warning");
    }
}
