package io.queztl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.Home;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DoctorTest {
    @Test
    void hostWithoutApt_hasNeitherStockKernelNorDebian(@TempDir Path folder) {
        String empty = folder.toString();
        assertThat(
                        Doctor.check(
                                new Home(
                                        Map.of(
                                                "PATH",
                                                empty,
                                                "HOME",
                                                empty,
                                                "XDG_RUNTIME_DIR",
                                                empty))))
                .filteredOn(finding -> finding.message().contains("apt-get is missing"))
                .extracting(Doctor.Finding::topic)
                .containsExactly("stock kernel", "run debian");
    }
}
