package io.queztl.base.json;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.util.Objects;
import org.junit.jupiter.api.Test;

class JsonObjectTest {
    private static final String TEXT =
            """
            {"text": "a", "number": 7, "none": null, "mixed": ["a", 1], "object": {"n": 1}}
            """;

    private static void assertRefused(Runnable access, String message) {
        assertThatThrownBy(access::run)
                .isInstanceOfSatisfying(
                        CommandException.class,
                        e -> assertThat(e.code()).isEqualTo(ErrorCode.INVALID_ARGUMENT))
                .hasMessage(message);
    }

    @Test
    void nullMember_isAbsent() throws Exception {
        JsonObject json = JsonObject.of(Json.parse(TEXT));
        assertThat(json.text("none")).isEmpty();
        assertThat(json.textOrNull("none")).isNull();
        assertThat(json.flag("none")).isFalse();
        assertThat(json.number("none", 1, 5, -1)).isEqualTo(-1);
        assertThat(json.texts("none")).isEmpty();
        assertThat(json.object("none").names()).isEmpty();
        assertThat(json.objectOrNull("none")).isNull();
        assertRefused(() -> json.requiredText("none"), "'none' is missing; add it as a string.");
    }

    @Test
    void wrongType_isRefused() throws Exception {
        JsonObject json = JsonObject.of(Json.parse(TEXT));
        assertRefused(() -> json.text("number"), "'number' must be a string.");
        assertRefused(() -> json.flag("text"), "'text' must be true or false.");
        assertRefused(() -> json.number("text"), "'text' must be a whole number.");
        assertRefused(
                () -> json.number("number", 1, 5, 0), "'number' must be a number from 1 to 5.");
        assertRefused(() -> json.texts("text"), "'text' must be an array of strings.");
        assertRefused(() -> json.textOrTexts("mixed"), "'mixed' must be an array of strings.");
        assertRefused(() -> json.objects("text"), "'text' must be an array of objects.");
        assertRefused(() -> json.strings("object"), "'object' must be an object of strings.");
        assertThat(json.textOrTexts("text")).containsExactly("a");
    }

    @Test
    void wrongType_inALenientObject_isAbsent() throws Exception {
        JsonObject json = JsonObject.lenient(Json.parse(TEXT));
        assertThat(json.object("object").text("n")).isEmpty();
        assertThat(json.object("text").names()).isEmpty();
        assertThat(json.number("text", -1)).isEqualTo(-1);
        assertThat(json.texts("text")).isEmpty();
        assertThat(json.texts("mixed")).containsExactly("a", "");
    }

    @Test
    void finish_rejectsAMemberThatWasNotAskedFor() throws Exception {
        JsonObject json = JsonObject.tracked(Json.parse(TEXT));
        JsonObject nested = Objects.requireNonNull(json.objectOrNull("object"));
        assertThat(json.text("text")).isEqualTo("a");
        assertThat(json.unread()).containsOnlyKeys("number", "none", "mixed");
        assertRefused(json::finish, "unknown field 'number'; expected one of object, text.");
        assertThat(nested.number("n")).isEqualTo(1);
        nested.finish();
    }
}
