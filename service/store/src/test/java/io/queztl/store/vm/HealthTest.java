package io.queztl.store.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.HealthCheck;
import io.queztl.api.spec.Restart;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HealthTest {
    private static final int RETRIES = 2;

    @TempDir Path home = Path.of("");

    private static Health.Probe probe(int status) {
        return new Health.Probe(Instant.EPOCH, Instant.EPOCH, status, "said");
    }

    @Test
    void failures_countInARowAndNotWhileItStarts() {
        Health health =
                Health.UNKNOWN.after(probe(1), RETRIES, true).after(probe(1), RETRIES, true);
        assertThat(health.status()).isEqualTo(Health.Status.STARTING);
        assertThat(health.streak()).isZero();
        health = health.after(probe(1), RETRIES, false);
        assertThat(health.status()).isEqualTo(Health.Status.STARTING);
        health = health.after(probe(0), RETRIES, true).after(probe(-1), RETRIES, true);
        assertThat(health.status()).isEqualTo(Health.Status.HEALTHY);
        assertThat(health.streak()).as("it had started").isOne();
        health = health.after(probe(1), RETRIES, false);
        assertThat(health.status()).isEqualTo(Health.Status.UNHEALTHY);
        assertThat(health.log()).extracting(Health.Probe::status).containsExactly(1, 1, 0, -1, 1);
        assertThat(health.after(probe(0), RETRIES, false).status())
                .isEqualTo(Health.Status.HEALTHY);
    }

    @Test
    void changes_areKeptAndNoted() throws Exception {
        HealthCheck check = new HealthCheck(List.of("true"), "", 1, 1, 1, 0, 1);
        VmStore store = VmStore.of(new Home(Map.of("XDG_DATA_HOME", home.toString())));
        VmMetadata facts = new VmMetadata(Instant.now(), home, Restart.NO, false, Map.of(), check);
        StoredVm vm = store.name(store.create(facts, "{}"), "web");
        assertThat(vm.metadata().health()).isEqualTo(check);
        assertThat(vm.health()).isNull();
        Health well = Health.UNKNOWN.after(probe(0), 1, false);
        try (VmLock hold = VmLock.take(vm)) {
            hold.started("web", line -> {});
            assertThat(vm.health()).isEqualTo(Health.UNKNOWN);
            hold.health(well);
            hold.health(well);
            assertThat(vm.health()).isEqualTo(well);
        }
        assertThat(events(store)).containsExactly("create", "start", "healthy");
        try (VmLock hold = VmLock.take(vm)) {
            hold.started("web", line -> {});
            assertThat(vm.health()).isEqualTo(new Health(Health.Status.STARTING, 0, well.log()));
        }
        Files.writeString(vm.folder().resolve("health.json"), "");
        assertThat(vm.health()).isEqualTo(Health.UNKNOWN);
    }

    private static List<String> events(VmStore store) throws IOException, InterruptedException {
        List<String> lines = new ArrayList<>();
        store.journal()
                .watch(
                        Instant.EPOCH,
                        event -> lines.add(Json.write(RecordJson.PLAIN.write(event))),
                        () -> false);
        return lines.stream().map(line -> line.replaceAll(".*\"event\":\"|\".*", "")).toList();
    }

    @Test
    void checkWithoutTimes_isNone() {
        assertThatThrownBy(() -> new HealthCheck(List.of("true"), "", 0, 1, 1, 0, 1))
                .isInstanceOf(IllegalArgumentException.class);
        assertThatThrownBy(() -> new HealthCheck(List.of(), "", 1, 1, 1, 0, 1))
                .isInstanceOf(IllegalArgumentException.class);
    }
}
