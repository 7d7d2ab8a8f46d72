package io.queztl.images.compress;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.Arrays;
import java.util.Random;
import java.util.zip.GZIPInputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The JDK's reader of gzip is the oracle. */
class ParallelStreamsTest {
    private static final int PIECE = ParallelGzipOutputStream.PIECE;

    private static byte[] data(int length) {
        byte[] data = new byte[length];
        new Random(length).nextBytes(data);
        Arrays.fill(data, length / 3, 2 * length / 3, (byte) 7);
        return data;
    }

    private static byte[] compress(byte[] data, int step) throws IOException {
        ByteArrayOutputStream result = new ByteArrayOutputStream();
        try (OutputStream out = new ParallelGzipOutputStream(result)) {
            for (int at = 0; at < data.length; at += step) {
                out.write(data, at, Math.min(step, data.length - at));
            }
        }
        return result.toByteArray();
    }

    private static InputStream open(byte[] gzip) throws IOException {
        return new ReadAheadInputStream(new GZIPInputStream(new ByteArrayInputStream(gzip)));
    }

    @ParameterizedTest
    @ValueSource(
            ints = {0, 1, PIECE - 1, PIECE, PIECE + 1, ReadAheadInputStream.PIECE, 7 * PIECE + 5})
    void anyLength_comesBack_andIsCompressedAlikeForAnyWrites(int length) throws IOException {
        byte[] data = data(length);
        byte[] gzip = compress(data, 1001);

        assertThat(Arrays.mismatch(compress(data, 3 * PIECE), gzip)).isEqualTo(-1);
        try (InputStream in = open(gzip)) {
            assertThat(Arrays.mismatch(in.readAllBytes(), data)).isEqualTo(-1);
            assertThat(in.read()).isEqualTo(-1);
        }
    }

    @Test
    void truncatedData_failsEveryLaterRead() throws IOException {
        byte[] gzip = compress(data(3 * PIECE), PIECE);
        try (InputStream in = open(Arrays.copyOf(gzip, gzip.length - 20))) {
            assertThatThrownBy(in::readAllBytes).isInstanceOf(EOFException.class);
            assertThatThrownBy(in::read).isInstanceOf(EOFException.class);
        }
    }
}
