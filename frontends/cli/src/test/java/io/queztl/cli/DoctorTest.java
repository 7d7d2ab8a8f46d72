package io.queztl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.Home;
import io.queztl.cli.Doctor.Finding;
import io.queztl.cli.Doctor.State;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DoctorTest {
    @TempDir Path folder = Path.of("");

    private Home home(String mirror) {
        Map<String, String> environment = new HashMap<>();
        for (String name : List.of("PATH", "HOME", "XDG_RUNTIME_DIR")) {
            environment.put(name, folder.toString());
        }
        environment.put("QUEZTL_PACKAGE_MIRROR", mirror);
        environment.put("QUEZTL_LLVM", "fetch");
        environment.put("QUEZTL_SECCOMP", "off");
        return new Home(environment);
    }

    private static String lacking(List<Finding> findings, String topic) {
        Finding finding =
                findings.stream()
                        .filter(each -> each.topic().equals(topic))
                        .findFirst()
                        .orElseThrow();
        assertThat(finding.state()).isEqualTo(State.LACKING);
        return finding.message();
    }

    @Test
    void hostWithoutAptOrMirror_lacksWhatIsDownloaded() throws IOException {
        List<Finding> findings =
                Doctor.check(home("file:" + Files.createDirectory(folder.resolve("empty"))));
        assertThat(lacking(findings, "stock kernel"))
                .contains("InRelease", "QUEZTL_PACKAGE_MIRROR", "QUEZTL_STOCK_DIR")
                .doesNotContain("--kernel");
        assertThat(lacking(findings, "run debian")).startsWith("apt-get is missing");
        assertThat(lacking(findings, "GPU compiler")).startsWith("not installed");
        assertThat(lacking(findings, "seccomp")).endsWith("QUEZTL_SECCOMP is off");
        assertThat(lacking(findings, "confinement")).endsWith("QUEZTL_SECCOMP is off");
    }

    @Test
    void silentMirror_isReportedAsUnknown() throws IOException {
        try (ServerSocket silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            List<Finding> findings =
                    GuestChecks.run(
                            home("http://127.0.0.1:" + silent.getLocalPort()),
                            Duration.ofSeconds(1));
            assertThat(lacking(findings, "stock kernel"))
                    .isEqualTo("unknown: the check did not finish in 1 s");
        }
    }
}
