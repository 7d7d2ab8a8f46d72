package io.queztl.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.access.Role;
import io.queztl.base.files.Home;
import io.queztl.store.access.AuditLog;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AuditorTest {
    @Test
    void floodOfRefusals_isCutOff_andHidesNoOtherCaller(@TempDir Path folder) throws IOException {
        AuditLog log = new AuditLog(new Home(Map.of("XDG_DATA_HOME", folder.toString())));
        Auditor auditor = new Auditor(log);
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
