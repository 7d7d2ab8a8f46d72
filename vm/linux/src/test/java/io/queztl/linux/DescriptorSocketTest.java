package io.queztl.linux;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(30)
class DescriptorSocketTest {
    @TempDir private Path folder = Path.of("");

    private DescriptorSocket connect(Path path) throws Exception {
        return Objects.requireNonNull(DescriptorSocket.connect(path));
    }

    @Test
    void files_areThoseOfTheSender() throws Exception {
        assumeTrue(Mmap.available());
        Path socket = folder.resolve("s");
        byte[] large = new byte[3 << 20];
        large[large.length - 1] = 7;
        try (DescriptorSocket listener = DescriptorSocket.listen(socket, 1);
                DescriptorSocket sender = connect(socket);
                DescriptorSocket receiver = listener.accept()) {
            // A message that has no room is sent while it is read.
            CompletableFuture<Void> sending =
                    CompletableFuture.runAsync(() -> send(sender, large, 1));
            DescriptorSocket.Message message = Objects.requireNonNull(receiver.receive());
            sending.join();
            assertThat(message.bytes()).isEqualTo(large);
            assertThat(message.descriptors()).hasSize(1);
            int got = message.descriptors()[0];
            assertThat(got).isGreaterThan(2);
            assertThat(file(got)).isEqualTo(file(1));
            message.discard();
            assertThat(Files.exists(Path.of("/proc/self/fd/" + got), LinkOption.NOFOLLOW_LINKS))
                    .isFalse();

            receiver.send(new byte[] {1, 2});
            assertThat(Objects.requireNonNull(sender.receive()).bytes()).containsExactly(1, 2);
            sender.endSending();
            assertThat(receiver.receive()).isNull();
        }
        // The file is there still, and nobody listens.
        assertThat(DescriptorSocket.connect(socket)).isNull();
        assertThat(DescriptorSocket.connect(folder.resolve("none"))).isNull();
    }

    private static Path file(int descriptor) throws IOException {
        return Files.readSymbolicLink(Path.of("/proc/self/fd/" + descriptor));
    }

    private static void send(DescriptorSocket socket, byte[] bytes, int descriptor) {
        try {
            socket.send(bytes, descriptor);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
