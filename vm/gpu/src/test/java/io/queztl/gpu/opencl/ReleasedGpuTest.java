package io.queztl.gpu.opencl;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Continues a session that commit bdf240bc saved, with the requests that it then answered. */
@Timeout(120)
class ReleasedGpuTest {
    private static final Path RELEASE = Path.of("../../testing/e2e/fixtures/bdf240bc");

    @Test
    void savedProgramAndBuffer_giveTheSameReplies(@TempDir Path folder) throws Exception {
        List<String> exchanges = Files.readAllLines(RELEASE.resolve("gpu-messages.hex"));
        assertThat(exchanges).isNotEmpty();
        try (OpenClService service = TestGpu.simulator(folder, 16 << 20, 100);
                InputStream state = Files.newInputStream(RELEASE.resolve("gpu-state.bin"))) {
            Client client = new Client(service);
            service.load(state);
            for (String exchange : exchanges) {
                int space = exchange.indexOf(' ');
                byte[] request = HexFormat.of().parseHex(exchange, 0, space);
                byte[] released = HexFormat.of().parseHex(exchange, space + 1, exchange.length());
                client.send(request);
                // The header first: after an error, the rest would have another length.
                assertThat(released).startsWith(client.receive(Message.HEADER_BYTES).array());
                byte[] rest = client.receive(released.length - Message.HEADER_BYTES).array();
                // The reply to RUN has the time that it took.
                if (request[0] != Operation.RUN.number() && rest.length > 0) {
                    assertThat(released).endsWith(rest);
                }
            }
        }
    }
}
