package io.queztl.store.vm;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** The golden files were written by commit fc33a339; do not regenerate them. */
class GoldenVmFilesTest {
    static Stream<Arguments> files() {
        return Stream.of(
                Arguments.of("vm.json", VmMetadata.class),
                Arguments.of("run.json", VmRun.class),
                Arguments.of("health.json", Health.class));
    }

    @ParameterizedTest
    @MethodSource("files")
    void file_isWrittenBackWithEveryMember(
            String name, Class<? extends Record> type, @TempDir Path folder) throws IOException {
        Path golden = folder.resolve(name);
        try (InputStream in = GoldenVmFilesTest.class.getResourceAsStream("golden/" + name)) {
            Files.copy(requireNonNull(in, name), golden);
        }
        Path written = folder.resolve("written");
        VmFile.write(written, VmFile.read(golden, type));
        // New members may follow the old ones.
        assertThat(Files.readString(written))
                .startsWith(Files.readString(golden).replaceFirst("}\\s*$", ""));
    }
}
