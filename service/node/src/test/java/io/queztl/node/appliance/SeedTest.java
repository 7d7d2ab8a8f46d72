package io.queztl.node.appliance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SeedTest {
    private static final Path STORED = Path.of("fixtures/seed-1.conf");
    private static final String TYPED =
            """
            # Büro, rack 2
            Name = "a1"
            address=192.168.1.10/24, fd00::10/64   # both
            \tgateway = 192.168.1.1

            admin-token = 0123456789abcdef0123456789abcdef
            cluster-peers = 192.168.1.10 a2.example:7500
            cluster-secret = a#secret=of/24+characters
            """;

    @TempDir Path folder = Path.of("");

    private Seed read(String text, String charset) throws IOException {
        return Seed.read(
                Files.write(
                        folder.resolve("queztl.conf"), text.getBytes(Charset.forName(charset))));
    }

    @ParameterizedTest
    @CsvSource({"UTF-8,false", "UTF-8,true", "UTF-16LE,true", "UTF-16BE,true"})
    void unicodeWithAnyLineEnds_isStoredTheSame(String charset, boolean mark) throws IOException {
        for (String end : List.of("\n", "\r\n", "\r")) {
            assertThat(
                            read((mark ? "\ufeff" : "") + TYPED.strip().replace("\n", end), charset)
                                    .text())
                    .isEqualTo(Files.readString(STORED));
        }
    }

    @Test
    void legacyEncoding_isNamedAsTheCause() {
        assertThatThrownBy(() -> read(TYPED, "windows-1252"))
                .hasMessageEndingWith("is not valid UTF-8 at byte 3; save it as UTF-8.");
    }

    @Test
    void emptyFile_isRefused() throws IOException {
        assertThatThrownBy(() -> read("", "UTF-8")).hasMessageContaining("no settings");
        assertThat(read("version = 1", "UTF-8").text()).isEqualTo("version = 1\n");
    }

    @Test
    void storedSeedOfVersion1_opens() throws IOException {
        assertThat(Seed.read(STORED).text()).isEqualTo(Files.readString(STORED));
        assertThat(Seed.read(STORED).all(SeedKey.CLUSTER_PEERS))
                .containsExactly("192.168.1.10", "a2.example:7500");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "adress = 10.0.0.1/8|unknown key",
                "address = 10.0.0.1|with its length",
                "address = 10.0.0.256/8|invalid",
                "address = 10.0.0.1/33|invalid",
                "dns = 10.1|IP addresses",
                "ntp = a;reboot|invalid",
                "name = b|in line 1 already",
                "name: b|KEY = VALUE",
                "interface =|invalid",
                "admin-token = hunter2|32 to 128",
                "gateway = 10.0.0.1|needs",
                "cluster-peers = a|cluster-secret",
                "cluster-peers = a:0|invalid",
                "version = 2|a newer Queztl"
            })
    void wrongLine_isNamed_withoutItsValue(String line, String problem) {
        assertThatThrownBy(() -> read("name = a\r\n\r\n" + line, "UTF-8"))
                .hasMessageContainingAll("queztl.conf, line 3: ", problem)
                .hasMessageNotContaining("hunter2");
    }
}
