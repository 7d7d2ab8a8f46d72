package io.queztl.store.access;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.access.AuditEntry;
import io.queztl.api.access.TokenInfo;
import io.queztl.base.Secret;
import io.queztl.base.files.Home;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AccessFilesTest {
    @TempDir Path folder = Path.of("");

    private static Home home(Path data) {
        return new Home(Map.of("XDG_DATA_HOME", data.toAbsolutePath().toString()));
    }

    private static AuditEntry entry(String day) {
        return new AuditEntry(
                Instant.parse(day + "T00:00:00Z"),
                "ana",
                "socket",
                "vm.stop",
                day,
                AuditEntry.Result.DONE,
                null,
                null);
    }

    @Test
    void filesOfVersion1_open() throws IOException {
        Home home = home(Path.of("fixtures/access-1"));
        RecordFolder<TokenInfo> tokens = RecordFolder.tokens(home);
        assertThat(
                        tokens.keys().stream()
                                .map(key -> Objects.requireNonNull(tokens.find(key)))
                                .map(token ->
                                        token.name() + " " + token.role() + " " + token.revoked()))
                .containsExactlyInAnyOrder("ana operator true", "metrics viewer false");
        assertThat(Objects.requireNonNull(RecordFolder.remotes(home).find("lab")).fingerprint())
                .hasSize(64);
        assertThat(new AuditLog(home).tail(10))
                .extracting(AuditEntry::action)
                .containsExactly(
                        "access.createToken",
                        "access.createToken",
                        "access.audit",
                        "access.revokeToken");
    }

    @Test
    void tornLine_losesNoOtherEntry() throws IOException {
        AuditLog log = new AuditLog(home(folder));
        log.append(entry("2026-01-31"));
        log.append(entry("2026-02-01"));
        Files.writeString(
                folder.resolve("queztl/audit/2026-02.jsonl"), "{\"vers", StandardOpenOption.APPEND);
        log.append(entry("2026-02-02"));
        assertThat(log.tail(10))
                .containsExactly(entry("2026-01-31"), entry("2026-02-01"), entry("2026-02-02"));
        assertThat(log.tail(1)).containsExactly(entry("2026-02-02"));
    }

    @Test
    void newerFile_isRefusedAndCanBeDeleted() throws IOException {
        Files.writeString(
                Files.createDirectories(folder.resolve("queztl/remotes")).resolve("a.json"),
                "{\"version\":2}");
        RecordFolder<Remote> remotes = RecordFolder.remotes(home(folder));
        assertThatThrownBy(() -> remotes.find("a")).hasMessageContaining("has version 2");
        assertThat(remotes.remove("a")).isTrue();
    }

    @Test
    void remoteWithoutTls_mustBeOnLoopback() {
        assertThatThrownBy(() -> new Remote("http://node.invalid:1", Secret.of("a"), null))
                .hasMessageContaining("only for loopback");
    }
}
