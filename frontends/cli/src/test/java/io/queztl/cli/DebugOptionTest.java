package io.queztl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.Home;
import io.queztl.linux.Log;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DebugOptionTest {
    @TempDir Path folder = Path.of("");

    @AfterEach
    void reset() {
        Log.setDebug(false);
    }

    @ParameterizedTest
    @CsvSource({
        "--debug ps, true",
        "ps --debug, true",
        "--remote local --debug ps, true",
        "snapshot ls --debug, true",
        "exec --debug web ls, true",
        "ps, false",
        "exec web ls --debug, false",
        "run --kernel missing --debug-exit, false",
        "run --kernel missing --debug, true",
        "run --pull never NO:IMAGE: flask --debug, false"
    })
    void option_isQueztls_unlessItFollowsTheGuestsCommand(String typed, boolean debug) {
        ByteArrayOutputStream text = new ByteArrayOutputStream();

        Cli.run(
                new Home(
                        Map.of(
                                "XDG_DATA_HOME",
                                folder.toString(),
                                "XDG_RUNTIME_DIR",
                                folder.toString(),
                                "XDG_CACHE_HOME",
                                folder.toString())),
                InputStream.nullInputStream(),
                text,
                text,
                typed.split(" ", -1));

        assertThat(text.toString(StandardCharsets.UTF_8)).doesNotContain("unknown option");
        assertThat(Log.isDebug()).isEqualTo(debug);
    }
}
