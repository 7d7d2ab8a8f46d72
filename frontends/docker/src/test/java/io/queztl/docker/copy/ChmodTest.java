package io.queztl.docker.copy;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ChmodTest {
    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    0640        | 777  | false | 640
                    +x          | 644  | false | 755
                    u=rwX,go=rX | 600  | false | 644
                    u=rwX,go=rX | 700  | false | 755
                    a+X         | 600  | true  | 711
                    g=u,o=      | 4751 | false | 4770
                    ug+s-w,+t   | 664  | true  | 7444
                    """)
    void mode_isThatOfChmod(String text, String old, boolean folder, String expected) {
        assertThat(Integer.toOctalString(new Chmod(text).apply(Integer.parseInt(old, 8), folder)))
                .isEqualTo(expected);
    }
}
