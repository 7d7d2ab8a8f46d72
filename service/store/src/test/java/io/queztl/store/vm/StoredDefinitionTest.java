package io.queztl.store.vm;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.HealthCheck;
import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.Restart;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.files.Home;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StoredDefinitionTest {
    private static final String IMAGE =
            """
            {"version":1,"guest":{"kind":"image","image":"alpine"},"devices":[{"kind":"agent"}]}\
            """;

    @TempDir Path folder = Path.of("");

    private Home home() {
        return new Home(Map.of("XDG_DATA_HOME", folder.toString()));
    }

    private VmDefinition ofEarlierVersion(@Nullable HealthCheck check) {
        VmMetadata metadata =
                new VmMetadata(Instant.now(), folder, Restart.NO, false, Map.of(), check);
        return StoredDefinition.read(VmStore.of(home()).create(metadata, IMAGE), home());
    }

    @Test
    void vmOfAnEarlierVersion_keepsItsCheckAndGainsNone() {
        HealthCheck check = new HealthCheck(List.of("/bin/sh", "-c", "true"), "www", 1, 2, 3, 4, 5);

        assertThat(ofEarlierVersion(check).effectiveHealth())
                .extracting(HealthCheckSpec::check)
                .isEqualTo(check);
        assertThat(ofEarlierVersion(null).effectiveHealth()).isNull();
    }

    @Test
    void requestedCheck_isStoredBeforeTheImageCompletesIt() {
        VmDefinition plain =
                VmDefinition.of(VmSpecJson.read(IMAGE, "test", home())).withFolder(folder);
        HealthCheckSpec partial = new HealthCheckSpec(List.of(), List.of(), "", 0, 0, 0, 0, 7);

        for (VmDefinition definition :
                List.of(
                        plain,
                        plain.withHealth(partial),
                        plain.withHealth(HealthCheckSpec.DISABLED))) {
            StoredVm vm = StoredDefinition.create(home(), VmStore.newId(), definition, _ -> {});
            assertThat(StoredDefinition.read(vm, home())).isEqualTo(definition);
        }
    }
}
