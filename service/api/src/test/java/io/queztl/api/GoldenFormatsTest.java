package io.queztl.api;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.base.json.RecordJson;
import java.io.IOException;
import java.io.InputStream;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * JSON keys come from the names of records and their components, so a rename would change a format.
 * The golden files were written by commit fc33a339; do not regenerate them. New members may be
 * added.
 */
class GoldenFormatsTest {
    private static final Home HOME = new Home(System.getenv());

    @ParameterizedTest
    @ValueSource(
            strings = {"stock", "image", "relay", "kernel", "debian", "distro", "disk", "firmware"})
    void description_isWrittenBackWithEveryMember(String guest) throws Exception {
        String golden = golden("spec-" + guest + ".json");
        VmSpec spec = VmSpecJson.read(golden, guest, HOME);
        assertRetains(Json.parse(VmSpecJson.write(spec, HOME)), Json.parse(golden), guest);
    }

    static Stream<String> controlMessages() throws IOException {
        return golden("control.jsonl").lines();
    }

    @ParameterizedTest
    @MethodSource("controlMessages")
    void controlMessage_isWrittenBackWithEveryMember(String line) throws Exception {
        JsonObject golden = JsonObject.of(Json.parse(line));
        JsonObject arguments = golden.object("arguments");
        Operation<?> operation = Operations.read(golden.requiredText("command"), arguments);
        assertRetains(json((Record) operation), arguments.members(), "arguments");

        Map<String, @Nullable Object> result = golden.object("result").members();
        assertRetains(json(RecordJson.PLAIN.read(operation.result(), result)), result, "result");
    }

    private static @Nullable Object json(Record record) throws Json.SyntaxException {
        return Json.parse(Json.write(RecordJson.PLAIN.write(record)));
    }

    private static void assertRetains(@Nullable Object now, @Nullable Object golden, String path) {
        if (golden instanceof Map<?, ?> members && now instanceof Map<?, ?> written) {
            members.forEach(
                    (key, value) -> assertRetains(written.get(key), value, path + "." + key));
        } else if (golden instanceof List<?> items && now instanceof List<?> written) {
            assertThat(written).as(path).hasSameSizeAs(items);
            for (int i = 0; i < items.size(); i++) {
                assertRetains(written.get(i), items.get(i), path + "[" + i + "]");
            }
        } else {
            assertThat(now).as(path).isEqualTo(golden);
        }
    }

    private static String golden(String name) throws IOException {
        try (InputStream in = GoldenFormatsTest.class.getResourceAsStream("golden/" + name)) {
            return new String(requireNonNull(in, name).readAllBytes(), UTF_8);
        }
    }
}
