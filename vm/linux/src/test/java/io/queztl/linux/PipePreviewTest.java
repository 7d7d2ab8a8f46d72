package io.queztl.linux;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class PipePreviewTest {
    private int in;
    private int out;

    @BeforeEach
    void open() {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment ends = arena.allocate(8, 4);
            LibcFunction.ofInt("pipe").call(ends.address());
            in = ends.get(ValueLayout.JAVA_INT, 0);
            out = ends.get(ValueLayout.JAVA_INT, 4);
        }
    }

    @AfterEach
    void close() {
        LibcFunction.close(in);
        LibcFunction.close(out);
    }

    private void write(String text) {
        try (Arena arena = Arena.ofConfined()) {
            LibcFunction.ofLong("write")
                    .call(out, arena.allocateFrom(text).address(), text.length());
        }
    }

    private static String peek(PipePreview preview, int skip) {
        byte[] bytes = new byte[16];
        int n = preview.peek(bytes, skip);
        return n < 0 ? "end" : new String(bytes, 0, n, US_ASCII);
    }

    @Test
    void whatWasSeen_isStillThereUntilItIsTaken() {
        try (PipePreview preview = Objects.requireNonNull(PipePreview.of(in))) {
            write("hello");
            assertThat(peek(preview, 0)).isEqualTo("hello");
            assertThat(peek(preview, 0)).isEqualTo("hello");
            assertThat(peek(preview, 2)).isEqualTo("llo");
            assertThat(peek(preview, 5)).isEmpty();
            preview.take(4);
            assertThat(peek(preview, 0)).isEqualTo("o");
            preview.take(100);
            write("next");
            assertThat(peek(preview, 0)).isEqualTo("next");
        }
    }

    @Test
    void endOfThePipe_comesBehindWhatIsInIt() {
        try (PipePreview preview = Objects.requireNonNull(PipePreview.of(in))) {
            write("last");
            LibcFunction.close(out);
            assertThat(peek(preview, 0)).isEqualTo("last");
            assertThat(peek(preview, 4)).isEqualTo("end");
            preview.take(4);
            assertThat(peek(preview, 0)).isEqualTo("end");
            out = in;
        }
    }

    @Test
    void readerThatIsGone_isNoticed() {
        assertThat(PipePreview.readerIsGone(out)).isFalse();
        LibcFunction.close(in);
        assertThat(PipePreview.readerIsGone(out)).isTrue();
        in = out;
    }

    @Test
    void noPipe_hasNoPreview() {
        try (Pty pty = Pty.open()) {
            assertThat(PipePreview.of(pty.terminal())).isNull();
        }
    }
}
