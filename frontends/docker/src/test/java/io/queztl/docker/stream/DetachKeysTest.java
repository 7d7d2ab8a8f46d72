package io.queztl.docker.stream;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class DetachKeysTest {
    /** Each {@code /} in the input separates two reads. */
    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "''       | ls\u0010\u0011rest | ls  | true",
                "a,b      | xa/b/y       | x   | true",
                "a,b      | aa/b         | a   | true",
                "a,b      | a/xba        | axba | false",
                "ctrl-],DEL | x\u001d/\u007f | x | true"
            })
    void input_endsAtTheKeys(String keys, String typed, String passed, boolean detaches)
            throws Exception {
        List<ByteArrayInputStream> reads =
                Stream.of(typed.split("/"))
                        .map(part ->
                                new ByteArrayInputStream(part.getBytes(StandardCharsets.UTF_8)))
                        .toList();
        AtomicBoolean detached = new AtomicBoolean();
        InputStream in =
                DetachKeys.parse(keys)
                        .watch(
                                new SequenceInputStream(Collections.enumeration(reads)),
                                () -> detached.set(true));
        assertThat(in).hasContent(passed);
        assertThat(detached.get()).isEqualTo(detaches);
    }

    @ParameterizedTest
    @ValueSource(strings = {"ctrl-", "ctrl-A", "ab", "a,", "ä"})
    void invalidKeys_areRefused(String keys) {
        assertThatThrownBy(() -> DetachKeys.parse(keys))
                .hasMessageContaining("Invalid detach keys");
    }
}
