package io.queztl.runner.migration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.store.vm.CappedLog;
import io.queztl.store.vm.StoredVm;
import io.queztl.vmm.migration.ExtensionPhase;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HexFormat;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RunFilesTest {
    @TempDir Path from = Path.of("");
    @TempDir Path to = Path.of("");

    private RunFiles.Receiver receiver() {
        return new RunFiles.Receiver(new StoredVm("id", "vm", to));
    }

    @Test
    void logs_arriveAtTheSameOffsets_withoutTheirHoles() throws IOException {
        RunFiles.Sender sender = new RunFiles.Sender(new StoredVm("id", "vm", from));
        byte[] bytes = new byte[700_000];
        new Random(1).nextBytes(bytes);
        try (FileChannel log =
                FileChannel.open(
                        from.resolve("log"), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            log.write(ByteBuffer.wrap(bytes), 2 << 20);
        }
        sender.send(ExtensionPhase.ROUND, receiver()::receive);
        Files.writeString(from.resolve("log"), "tail\n", StandardOpenOption.APPEND);
        Files.writeString(from.resolve("health.json"), "{}");
        assertThat(sender.pendingBytes()).isEqualTo(5);

        Files.writeString(from.resolve("log.marks"), "marks");
        sender.send(ExtensionPhase.DOWNTIME, receiver()::receive);

        assertThat(Files.mismatch(to.resolve("log"), from.resolve("log"))).isEqualTo(-1);
        assertThat(CappedLog.start(to.resolve("log")))
                .isEqualTo(CappedLog.start(from.resolve("log")));
        assertThat(to.resolve("health.json")).hasContent("{}");
        assertThat(to.resolve("log.marks")).hasContent("marks");
        assertThat(to.resolve("output")).doesNotExist();
    }

    @Test
    void truncatedLog_isSentAgain() throws IOException {
        RunFiles.Sender sender = new RunFiles.Sender(new StoredVm("id", "vm", from));
        Files.writeString(from.resolve("log"), "a long line\n");
        sender.send(ExtensionPhase.ROUND, receiver()::receive);
        Files.writeString(from.resolve("log"), "new\n");

        sender.send(ExtensionPhase.DOWNTIME, receiver()::receive);

        assertThat(to.resolve("log")).hasContent("new\n");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "00",
                "060000000000000000",
                "ff0000000000000000",
                "00ffffffffffffffff",
                "007fffffffffffffff41"
            })
    void invalidMessage_isRefused(String hex) {
        assertThatThrownBy(() -> receiver().receive(HexFormat.of().parseHex(hex)))
                .isInstanceOf(IOException.class);
        assertThat(to).isEmptyDirectory();
    }
}
