package io.queztl.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.VmEvent;
import io.queztl.api.VmInfo;
import io.queztl.api.access.AuditEntry;
import io.queztl.api.access.TokenInfo;
import io.queztl.api.backup.BackupFile;
import io.queztl.api.backup.BackupInfo;
import io.queztl.api.backup.Retention;
import io.queztl.api.backup.ScheduleInfo;
import io.queztl.api.backup.VmSelection;
import io.queztl.api.cluster.DrainResult;
import io.queztl.api.cluster.GroupEvent;
import io.queztl.api.cluster.GroupInfo;
import io.queztl.api.cluster.GroupPolicy;
import io.queztl.api.cluster.MigrationProgress;
import io.queztl.api.cluster.MigrationResult;
import io.queztl.api.cluster.NodeInfo;
import io.queztl.api.cluster.SettingInfo;
import io.queztl.api.control.Operation;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.node.LocalNode;
import java.io.InputStream;
import java.lang.reflect.RecordComponent;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.eclipse.jetty.server.Server;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

class ContractTest {
    @TempDir Path folder = Path.of("");

    @ParameterizedTest
    @MethodSource
    void record_hasTheMembersOfItsSchema(String schema, Class<?> type) throws Exception {
        Object found =
                Json.parse(new String(WebFiles.resource("openapi.json"), StandardCharsets.UTF_8));
        for (String key : List.of("components", "schemas", schema, "properties")) {
            found = ((Map<?, ?>) Objects.requireNonNull(found)).get(key);
        }
        assertThat(
                        ((Map<?, ?>) Objects.requireNonNull(found))
                                .keySet().stream().map(String::valueOf))
                .containsExactlyInAnyOrderElementsOf(
                        Stream.of(type.getRecordComponents())
                                .map(RecordComponent::getName)
                                .toList());
    }

    static Stream<Arguments> record_hasTheMembersOfItsSchema() {
        return Stream.of(
                Arguments.of("Vm", VmInfo.class),
                Arguments.of("Token", TokenInfo.class),
                Arguments.of("AuditEntry", AuditEntry.class),
                Arguments.of("Backup", BackupInfo.class),
                Arguments.of("BackupSchedule", ScheduleInfo.class),
                Arguments.of("BackupFile", BackupFile.class),
                Arguments.of("BackupSelection", VmSelection.class),
                Arguments.of("Retention", Retention.class),
                Arguments.of("Display", Operation.DisplayState.class),
                Arguments.of("Load", LoadHistory.Point.class),
                Arguments.of("Event", VmEvent.class),
                Arguments.of("Setting", SettingInfo.class),
                Arguments.of("Placement", PlacementSpec.class),
                Arguments.of("Group", GroupInfo.class),
                Arguments.of("GroupEvent", GroupEvent.class),
                Arguments.of("GroupMember", GroupInfo.Instance.class),
                Arguments.of("GroupPolicy", GroupPolicy.class),
                Arguments.of("Node", NodeInfo.class),
                Arguments.of("MigrationProgress", MigrationProgress.class),
                Arguments.of("MigrationResult", MigrationResult.class),
                Arguments.of("DrainResult", DrainResult.class));
    }

    @Test
    void everyRoute_isInOpenApi() throws Exception {
        LocalNode node = new LocalNode(new Home(Map.of("XDG_DATA_HOME", folder.toString())));
        Access access = Access.of(node.home());
        Router router =
                Daemon.router(
                        access, node, node, new DaemonPart(), new Tasks(node.home()), new Server());
        List<String> written = new ArrayList<>();
        try (InputStream in = Daemon.class.getResourceAsStream("openapi.json")) {
            String text =
                    new String(Objects.requireNonNull(in).readAllBytes(), StandardCharsets.UTF_8);
            Map<?, ?> paths =
                    (Map<?, ?>)
                            Objects.requireNonNull(
                                    ((Map<?, ?>) Objects.requireNonNull(Json.parse(text)))
                                            .get("paths"));
            paths.forEach((path, methods) -> {
                for (Object method : ((Map<?, ?>) Objects.requireNonNull(methods)).keySet()) {
                    written.add(
                            String.valueOf(method).toUpperCase(Locale.ROOT)
                                    + " "
                                    + path
                                    + " "
                                    + JsonObject.of(methods)
                                            .object(String.valueOf(method))
                                            .text("x-role"));
                }
            });
        }
        // They need the listeners of a running daemon.
        written.removeAll(
                List.of("POST /v1/web admin", "POST /v1/docker admin", "GET /v1/rpc viewer"));
        assertThat(router.all().stream().map(route -> route.replace("*}", "}")))
                .containsExactlyInAnyOrderElementsOf(written);
    }
}
