package io.queztl.e2e.formats;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.api.backup.Retention;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.limits.Ports;
import io.queztl.node.appliance.Seed;
import io.queztl.store.backup.StoredSchedule;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Opens what {@code fixtures/write-node.sh} had the release store, in another folder. */
@Timeout(600)
class StoredNodeTest {
    @TempDir Path folder = Path.of("");

    @BeforeEach
    void unpack() throws Exception {
        Release.C576597B.unpack("node.tar.xz", folder);
    }

    @AfterEach
    void endProcesses() {
        OwnFolders.endProcesses(folder.resolve("data"));
    }

    private VmStore vms() {
        return VmStore.of(new Home(Map.of("XDG_DATA_HOME", folder + "/data")));
    }

    private String text(String file) throws Exception {
        return Files.readString(folder.resolve(file)).strip();
    }

    @Test
    void seed_isReadWhole() throws Exception {
        String file = "var/lib/queztl-appliance/seed.conf";
        assertThat(Seed.read(folder.resolve(file)).text().lines())
                .contains("name = rack1", "address = 192.168.1.11/24", "dns = 192.168.1.2")
                .containsAll(text(file).lines().toList());
    }

    @Test
    void schedule_hasItsPlanAndItsLastSuccess() throws Exception {
        StoredSchedule stored = requireNonNull(StoredSchedule.read(vms().get("db")));
        assertThat(stored.schedule().place()).hasToString("/tmp/queztl-fixture/backups");
        assertThat(stored.schedule().everySeconds()).isEqualTo(6 * 3600);
        assertThat(stored.schedule().keep()).isEqualTo(new Retention(2, 7, 0, 0));
        assertThat(stored.succeeded()).isNotNull();
        assertThat(stored.problem()).isNull();
    }

    @Test
    void daemon_keepsItsCertificateTokensAndAuditLog_andRestoresTheBackups() throws Exception {
        // The schedule's place is not this test's.
        Files.delete(vms().get("db").folder().resolve(StoredSchedule.FILE));
        String address = "127.0.0.1:" + Ports.reserve();
        for (String remote : List.of("lab", "viewer")) {
            String file = "data/queztl/remotes/" + remote + ".json";
            Files.writeString(
                    folder.resolve(file), text(file).replace("127.99.250.1:7440", address));
        }
        OwnFolders own = new OwnFolders(folder.resolve("data"));
        Path status = Files.createDirectories(folder.resolve("run/queztl")).resolve("status");
        ProcessBuilder builder = own.builder("daemon", "--tls", "--listen", address);
        builder.environment().put("QUEZTL_APPLIANCE", folder.toString());
        Process daemon =
                builder.redirectErrorStream(true)
                        .redirectOutput(folder.resolve("log").toFile())
                        .start();
        await("the daemon's status").until(() -> Files.exists(status) || !daemon.isAlive());
        assertThat(daemon.isAlive()).as(text("log")).isTrue();
        assertThat(status).content().contains(text("fingerprint")).doesNotContain("Login code");

        assertThat(own.done("--remote=lab", "audit"))
                .containsPattern("seed .* done +access.revokeToken +revoked")
                .containsPattern("viewer .* refused");
        own.refused(16, "needs the role", "--remote=viewer", "volume", "create", "refused");
        own.refused(
                16,
                "token",
                "remote",
                "add",
                "revoked",
                address,
                "--fingerprint=" + text("fingerprint"),
                "--token=" + text("revoked"));

        String place = "--from=" + folder.resolve("backups");
        own.done("backup", "verify", place);
        List<String> backups = own.done("backup", "ls", "-q", place).lines().sorted().toList();
        assertThat(backups).hasSize(2);
        own.done("backup", "restore", backups.getLast(), place, "--name=copy");
        StoredVm copy = vms().get("copy");
        assertThat(copy.folder().resolve("attached/disk1.raw"))
                .content()
                .startsWith("first\n")
                .contains("second\n")
                .hasSize(1 << 20);
    }
}
