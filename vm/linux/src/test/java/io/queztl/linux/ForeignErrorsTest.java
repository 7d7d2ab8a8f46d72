package io.queztl.linux;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchIOException;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** These fail if a new JDK rewords its exceptions. */
class ForeignErrorsTest {
    @Test
    void fullDevice_isRecognized() {
        IOException e = catchIOException(() -> Files.write(Path.of("/dev/full"), new byte[1]));

        assertThat(ForeignErrors.isFull(e)).isTrue();
        assertThat(ForeignErrors.isDiskFault(e)).isFalse();
        assertThat(ForeignErrors.isFull(new LinuxException("write", LinuxException.EDQUOT)))
                .isTrue();
    }

    @Test
    void portInUse_isRecognized() throws IOException {
        try (ServerSocket first = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
                ServerSocket second = new ServerSocket()) {
            IOException e = catchIOException(() -> second.bind(first.getLocalSocketAddress()));

            assertThat(ForeignErrors.isAddressInUse(e)).isTrue();
            assertThat(ForeignErrors.isForeignAddress(e)).isFalse();
        }
    }
}
