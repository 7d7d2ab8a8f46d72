package io.queztl.api.request;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

class GuestOutputTest {
    @Test
    void outputPastTheLimit_isRefused_andTheRestIsKept() throws IOException {
        int most = Limit.EXEC_OUTPUT_BYTES.value();
        GuestOutput output = new GuestOutput();
        output.write(new byte[most]);
        assertThatIOException().isThrownBy(() -> output.write(1));
        assertThat(output.toString(StandardCharsets.US_ASCII).length()).isEqualTo(most);
    }
}
