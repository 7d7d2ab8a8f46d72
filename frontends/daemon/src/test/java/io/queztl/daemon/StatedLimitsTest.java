package io.queztl.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.request.Limit;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.json.Json;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** The manual and the OpenAPI document state the limits that the code has. */
class StatedLimitsTest {
    private static Map<String, Long> limits() {
        Map<String, Long> all = new HashMap<>();
        for (Limit limit : Limit.values()) {
            all.put(limit.name().toLowerCase(Locale.ROOT), (long) limit.value());
        }
        return all;
    }

    private static Object member(@Nullable Object object, String name) {
        return Objects.requireNonNull(((Map<?, ?>) Objects.requireNonNull(object)).get(name));
    }

    @Test
    void manual_hasEveryLimit() throws Exception {
        Map<String, Long> stated = new HashMap<>();
        Pattern.compile("(?m)^\\| `(\\w+)` \\| ([0-9,]+) \\|")
                .matcher(Files.readString(Path.of("../../docs/reference/limits.md")))
                .results()
                .forEach(row ->
                        stated.put(row.group(1), Long.valueOf(row.group(2).replace(",", ""))));
        assertThat(stated).isEqualTo(limits());
    }

    @Test
    void openApi_hasEveryLimit() throws Exception {
        Object document =
                Json.parse(new String(WebFiles.resource("openapi.json"), StandardCharsets.UTF_8));
        Map<String, Long> stated = new HashMap<>();
        ((Map<?, ?>) member(document, "x-limits"))
                .forEach((name, limit) ->
                        stated.put(String.valueOf(name), (Long) member(limit, "value")));
        assertThat(stated).isEqualTo(limits());
    }

    @Test
    void namesOfVms_haveTheStatedLength() {
        String longest = "a".repeat(Limit.NAME_CHARACTERS.value());
        assertThat(longest).matches(RuntimeFolder.NAME);
        assertThat(longest + "a").doesNotMatch(RuntimeFolder.NAME);
    }
}
