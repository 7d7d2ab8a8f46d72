package io.queztl.api.spec;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class UserTextTest {
    private static final String TEXT = "A=caf\u00e9 \ud83d\ude00\r\n";

    @ParameterizedTest
    @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE", "UTF-32LE", "UTF-32BE"})
    void byteOrderMark_choosesTheEncoding(String charset) throws Exception {
        byte[] bytes = ("\ufeff" + TEXT).getBytes(Charset.forName(charset));
        assertThat(UserText.decode(bytes)).isEqualTo(TEXT);
    }

    @Test
    void noMark_meansUtf8() throws Exception {
        assertThat(UserText.decode(TEXT.getBytes(StandardCharsets.UTF_8))).isEqualTo(TEXT);
        assertThat(UserText.decode(new byte[0])).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"UTF-16LE", "UTF-16BE"})
    void utf16WithoutAMark_isRefused(String charset) {
        assertThatThrownBy(() -> UserText.decode("A=b".getBytes(Charset.forName(charset))))
                .hasMessageContainingAll("UTF-16 without a byte order mark", "save it as UTF-8");
    }

    @Test
    void latin1_isRefused() {
        byte[] bytes = "caf\u00e9!".getBytes(StandardCharsets.ISO_8859_1);
        assertThatThrownBy(() -> UserText.decode(bytes))
                .hasMessage("not valid UTF-8 at byte 3; save it as UTF-8");
    }

    @Test
    void truncatedUtf16_isRefused() {
        byte[] bytes = {(byte) 0xff, (byte) 0xfe, 'A', 0, 'B'};
        assertThatThrownBy(() -> UserText.decode(bytes))
                .hasMessageStartingWith("not valid UTF-16LE at byte 4");
    }
}
