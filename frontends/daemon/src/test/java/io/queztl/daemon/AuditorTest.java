package io.queztl.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.access.AuditEntry;
import io.queztl.api.access.Role;
import io.queztl.api.backup.BackupPlace;
import io.queztl.base.Secret;
import io.queztl.base.files.Home;
import io.queztl.store.access.AuditLog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AuditorTest {
    @Test
    void firstToken_createsAPrivateDataFolder(@TempDir Path folder) throws IOException {
        Access.of(new Home(Map.of("XDG_DATA_HOME", folder.toString())));
        assertThat(Files.getPosixFilePermissions(folder.resolve("queztl")))
                .isEqualTo(PosixFilePermissions.fromString("rwx------"));
    }

    @Test
    void secretsWithinNamesAndMessages_areHidden(@TempDir Path folder) throws IOException {
        Home home = new Home(Map.of("XDG_DATA_HOME", folder.toString()));
        Access access = Access.of(home);
        String id = "0".repeat(64);
        String text = "%s %s http://ana:hunter2@host/".formatted(id, access.token().reveal());
        access.auditor().failed(Caller.LOCAL, "vm.stop", text, new Problem(404, text));
        AuditEntry entry = new AuditLog(home).tail(1).getFirst();
        assertThat(entry.subject()).isEqualTo(id + " *** http://ana:***@host/");
        assertThat(entry.message()).isEqualTo(entry.subject());
    }

    @Test
    void subject_isChosenByType_whateverTheAction() {
        Secret secret = Secret.of("hunter2");
        BackupPlace place =
                new BackupPlace(
                        "restic:rest:http://ana:p/w@d@host/", Map.of("RESTIC_PASSWORD", secret));
        ServiceCall call =
                new ServiceCall(
                        "any.action",
                        List.of(
                                secret,
                                "web",
                                List.of(secret),
                                Map.of("a", secret),
                                place,
                                Map.of("b", "c")));
        assertThat(call.subject(name -> name)).isEqualTo("web restic:rest:http://ana@host/ {b=c}");
        assertThat(ServiceCall.subject("web", secret)).isEqualTo("web");
        assertThat(ServiceCall.subject("saved", "copy")).isEqualTo("saved -> copy");
        assertThat(ServiceCall.subject("web", List.of("a", "b"))).isEqualTo("web -> [a, b]");
    }

    @Test
    void refusedRoute_isNamedLikeAnOperation() {
        Map.of(
                        "GET /v1/vms", "vm.read",
                        "POST /v1/vms", "vm.create",
                        "GET /v1/vms/{vm}", "vm.inspect",
                        "GET /v1/vms/{vm}/shell", "vm.shell",
                        "POST /v1/nodes/{node}/drain", "node.drain",
                        "DELETE /v1/images/{image*}", "image.remove",
                        "PUT /v1/cluster/settings/{key}", "cluster.settings.set",
                        "GET /metrics", "metrics.read")
                .forEach((route, name) -> {
                    String[] words = route.split(" ", -1);
                    assertThat(RouteAction.of(words[0], words[1])).isEqualTo(name);
                });
    }

    @Test
    void floodOfRefusals_isCutOff_andHidesNoOtherCaller(@TempDir Path folder) throws IOException {
        AuditLog log = new AuditLog(new Home(Map.of("XDG_DATA_HOME", folder.toString())));
        Auditor auditor = new Auditor(log, _ -> false);
        for (int i = 0; i < Auditor.MAX_REFUSALS + 5; i++) {
            auditor.failed(
                    new Caller("(unknown)", null, "a", null),
                    "GET",
                    "x".repeat(9000),
                    new Problem(401, "no."));
        }
        auditor.failed(
                new Caller("ana", Role.VIEWER, "a", null), "GET", "/", new Problem(403, "no."));
        assertThat(log.tail(1000))
                .hasSize(Auditor.MAX_REFUSALS + 1)
                .allMatch(entry -> entry.subject().length() < 600);
        assertThat(log.tail(2).getFirst().message()).contains("too many refusals");
    }
}
