package io.queztl.docker.dockerfile;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.limits.SecondCase;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LexerTest {
    private static final long SEED = 5;

    private final Map<String, String> variables =
            new HashMap<>(Map.of("A", "a.b.ab", "E", "", "S", "x\" Y='$A\\"));
    private final Lexer lexer = new Lexer('\\', variables::get, new Budget());

    private static Instruction instruction(String line) {
        return Dockerfile.read(line).getFirst();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            textBlock =
                    """
                    $A-${A}b$Ab          | a.b.ab-a.b.abb
                    $S"$S"               | x" Y='$A\\x" Y='$A\\
                    '$A'\\$A"\\$A\\d\\\\"     | $A$A$A\\d\\
                    ${U:-${E:-"}"}}      | }
                    a$ $/$1x$$           | a$ $/x
                    ${A//./\\/}           | a/b/ab
                    """)
    void word_isReadOnce(String word, String value) {
        assertThat(lexer.word(word)).isEqualTo(value);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            textBlock =
                    """
                    "a          | closing double quote
                    'a          | closing single quote
                    ${A         | missing '}'
                    ${A:-x      | missing '}'
                    ${}         | bad substitution
                    ${A:1}      | unsupported modifier
                    ${U?}       | U: is not allowed to be unset
                    ${E:?set E} | E: set E
                    """)
    void malformedWord_isRefused(String word, String message) {
        assertThatThrownBy(() -> lexer.word(word)).hasMessageContaining(message);
    }

    @Test
    void pairs_haveTwoForms() {
        assertThat(lexer.pairs(instruction("ENV X=$S \"Y Z\"=a\\ b=c N=")))
                .isEqualTo(Map.of("X", "x\" Y='$A\\", "Y Z", "a b=c", "N", ""));
        assertThat(lexer.pairs(instruction("ENV X  \"b\"  c=d"))).isEqualTo(Map.of("X", "b  c=d"));
        assertThatThrownBy(() -> lexer.pairs(instruction("ENV X=a b")))
                .hasMessageContaining("'b' has no value");
    }

    @Test
    void hereDocument_keepsItsQuotes() {
        Instruction copy = instruction("COPY <<A <<'B' /\n'$A' \\$A \\n\nA\n$A\nB");
        assertThat(copy.documents())
                .extracting(lexer::document)
                .containsExactly("'a.b.ab' $A \\n\n", "$A\n");
    }

    @Test
    void exposedPorts_haveRangesAndSplitVariables() {
        variables.put("P", "1 2/UDP");
        assertThat(ExposedPorts.of(instruction("EXPOSE $P 7-8 9:10"), lexer))
                .containsExactly("1/tcp", "2/udp", "7/tcp", "8/tcp", "10/tcp");
        assertThatThrownBy(() -> ExposedPorts.of(instruction("EXPOSE 65536"), lexer))
                .hasMessageContaining("invalid port");
    }

    @Test
    @SecondCase
    void hostileWords_meetALimit() {
        variables.put("L", "a".repeat(128 << 10));
        assertThat(lexer.word("$L")).hasSize(128 << 10);
        assertThatThrownBy(() -> lexer.word("$L.")).hasMessageContaining("131072 characters");
        assertThatThrownBy(() -> lexer.word("${L//a/$L}"))
                .hasMessageContaining("131072 characters");
        assertThatThrownBy(() -> lexer.word("${U:-".repeat(100_000)))
                .hasMessageContaining("nested deeper");
        assertThatThrownBy(() -> lexer.word("${L//*b/}")).hasMessageContaining("steps");
        assertThatThrownBy(() -> lexer.word('"' + "$L".repeat(100_000)))
                .hasMessageContaining("in one build");
    }

    @Test
    void randomModifiers_giveWhatBashGives(@TempDir Path folder) throws Exception {
        Random random = new Random(SEED);
        List<String> words = new ArrayList<>();
        StringBuilder script = new StringBuilder("A=a.b.ab E=\n");
        for (int i = 0; i < 2000; i++) {
            words.add(modified(random, 2));
            script.append("v=").append(words.getLast()).append("; echo \"$v\"\n");
        }
        Path file = Files.writeString(folder.resolve("script"), script);
        ProcessBuilder builder = new ProcessBuilder("bash", file.toString());
        builder.environment().remove("U");
        Process bash = builder.redirectErrorStream(true).start();
        List<String> values =
                new String(bash.getInputStream().readAllBytes(), StandardCharsets.UTF_8)
                        .lines()
                        .toList();
        assertThat(values).hasSameSizeAs(words);
        for (int i = 0; i < words.size(); i++) {
            assertThat(lexer.word(words.get(i)))
                    .as("seed %d: %s", SEED, words.get(i))
                    .isEqualTo(values.get(i));
        }
    }

    private static String modified(Random random, int depth) {
        String modifier = pick(random, ":-", "-", ":+", "+", "#", "##", "%", "%%", "/", "//");
        StringBuilder word = new StringBuilder();
        for (int i = random.nextInt(3); i >= 0; i--) {
            boolean nests = depth > 0 && random.nextInt(5) == 0 && !modifier.startsWith("/");
            word.append(
                    nests
                            ? modified(random, depth - 1)
                            : pick(random, "a", "b", ".", "*", "?", "'.'"));
        }
        String name =
                modifier.matches("[#%/]+")
                        ? pick(random, "A", "A", "E")
                        : pick(random, "A", "E", "U");
        return "${" + name + modifier + word + (modifier.startsWith("/") ? "/X}" : "}");
    }

    private static String pick(Random random, String... choices) {
        return choices[random.nextInt(choices.length)];
    }
}
