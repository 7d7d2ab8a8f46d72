package io.queztl.docker.dockerfile;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class DockerfileTest {
    @Test
    void continuationLines_areJoinedWithoutComments() {
        List<Instruction> all =
                Dockerfile.read(
                        "\ufeff# c\r\nfrom a AS one\r\nRUN a && \\ \r\n  # within\r\n\r\n b\r\n"
                                + "COPY --from=one --chown=\"1:2\" [\"a b\", \"/c\"]\r\nENV A=x\\\\\nUSER u\n");
        assertThat(all)
                .extracting(Instruction::name)
                .containsExactly("FROM", "RUN", "COPY", "ENV", "USER");
        assertThat(all).extracting(Instruction::line).containsExactly(2, 3, 7, 8, 9);
        assertThat(all.get(1).text()).isEqualTo("a &&  b");
        assertThat(all.get(2).flags()).isEqualTo(Map.of("from", "one", "chown", "\"1:2\""));
        assertThat(all.get(2).words()).containsExactly("a b", "/c");
    }

    @Test
    void escapeDirective_countsOnlyAtTheTop() {
        Instruction each =
                Dockerfile.read("# syntax=x\n#Escape = `\nENV A=c:\\ `\n B=`$C").getFirst();
        assertThat(new Lexer(each.escape(), _ -> "value", new Budget()).pairs(each))
                .isEqualTo(Map.of("A", "c:\\", "B", "$C"));
        assertThat(Dockerfile.read("\n# escape=`\nUSER a").getFirst().escape()).isEqualTo('\\');
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "RUN echo \"a << b\"",
                "RUN echo '<<EOF'",
                "RUN echo $((1<<n)) $(( 1 << n ))",
                "RUN cat <<<EOF",
                "RUN cat<<EOF",
                "RUN echo \\<<EOF",
                "RUN [\"cat\", \"<<EOF\"]",
                "CMD cat <<EOF"
            })
    void otherAngleBrackets_startNoHereDocument(String line) {
        assertThat(Dockerfile.read(line + "\nUSER a\n")).hasSize(2);
    }

    @Test
    void hereDocuments_takeTheirLinesVerbatim() {
        List<Instruction> all =
                Dockerfile.read("RUN a <<-ONE 3<< 'TWO'\n\t# $x \\\n\n\tONE\n\ty\nTWO\nUSER a");
        assertThat(all).hasSize(2);
        assertThat(all.getFirst().source()).startsWith("RUN a <<-ONE").endsWith("\n\ty\nTWO");
        List<HereDocument> documents = all.getFirst().documents();
        assertThat(documents)
                .extracting(HereDocument::content)
                .containsExactly("# $x \\\n\n", "\ty\n");
        assertThat(documents).extracting(HereDocument::expands).containsExactly(true, false);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    FORM a         | line 2: unknown instruction: FORM
                    COPY --from=a  | line 2: COPY requires at least one argument
                    RUN <<EOF      | line 2: unterminated heredoc
                    ONBUILD from a | FROM isn't allowed as an ONBUILD trigger
                    ONBUILD NOPE a | unknown instruction: NOPE
                    """)
    void malformedInstruction_isRefusedWithItsLine(String line, String message) {
        assertThatThrownBy(() -> Dockerfile.read("FROM a\n" + line)).hasMessageContaining(message);
    }

    @Test
    void limits_areExact() {
        assertThat(Dockerfile.read("USER a\n".repeat(5000))).hasSize(5000);
        assertThatThrownBy(() -> Dockerfile.read("USER a\n".repeat(5001)))
                .hasMessageContaining("5000 instructions");
        assertThat(Dockerfile.read("FROM a\n".repeat(256))).hasSize(256);
        assertThatThrownBy(() -> Dockerfile.read("FROM a\n".repeat(257)))
                .hasMessageContaining("256 stages");
        assertThat(Dockerfile.read("#".repeat(1 << 20))).isEmpty();
        assertThatThrownBy(() -> Dockerfile.read("#".repeat((1 << 20) + 1)))
                .hasMessageContaining("1 MiB");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    Dockerfile       | Dockerfile       | true
                    /Docker*         | ./Dockerfile     | true
                    *;!Dockerfile    | Dockerfile       | false
                    !Dockerfile;*    | Dockerfile       | true
                    build            | build/Dockerfile | true
                    Dockerfile       | build/Dockerfile | false
                    **/Dockerfile    | a/b/Dockerfile   | true
                    **/Dockerfile    | Dockerfile       | true
                    Dockerfile/**    | Dockerfile       | false
                    .                | Dockerfile       | false
                    [A-D]ocker[^x]*  | Dockerfile       | true
                    """)
    void ignoreRules_lastMatchDecides(String rules, String path, boolean excluded) {
        assertThat(IgnoreRules.excludes(rules.replace(';', '\n'), path)).isEqualTo(excluded);
    }
}
