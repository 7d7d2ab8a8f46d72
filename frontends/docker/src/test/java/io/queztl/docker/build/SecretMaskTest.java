package io.queztl.docker.build;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class SecretMaskTest {
    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    @Test
    void output_isMaskedHoweverItIsCut() {
        byte[] output = bytes("{ pass, passw\u00f6rd, ppasspass, line two } pas");
        for (int seed = 0; seed < 200; seed++) {
            Random random = new Random(seed);
            SecretMask mask =
                    new SecretMask(
                            List.of(bytes("pass\n"), bytes("{\n  passw\u00f6rd\r\nline two\n}")));
            ByteArrayOutputStream shown = new ByteArrayOutputStream();
            for (int at = 0; at < output.length; ) {
                int end = Math.min(output.length, at + random.nextInt(8));
                shown.writeBytes(mask.next(Arrays.copyOfRange(output, at, end)));
                at = end;
            }
            shown.writeBytes(mask.end());
            assertThat(shown.toString(StandardCharsets.UTF_8))
                    .as("seed " + seed)
                    .isEqualTo("{ ****, ****, p********, **** } pas");
        }
    }
}
