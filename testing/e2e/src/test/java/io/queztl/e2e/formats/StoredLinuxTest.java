package io.queztl.e2e.formats;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.control.ExecFrames;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import java.io.IOException;
import java.io.InputStream;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Restores the running Linux guest that {@code fixtures/write-linux.sh} had the release save. */
@Timeout(600)
class StoredLinuxTest {
    /** Uses the queues of the share, the disk and the network, and wakes the guest's command. */
    private static final String CHECKS =
            """
            uname -r
            taskset -c 1 nproc --all
            cat /notes/host /notes/later
            echo "written by the guest" >/notes/guest
            echo "third sector" | dd of=/dev/vda seek=2 conv=sync,fsync 2>/dev/null
            dd if=/dev/vda count=3 iflag=direct 2>/dev/null | tr -d '\\0'
            ping -c 1 -W 120 10.0.2.2 >/dev/null
            echo after >/tmp/words
            """;

    @TempDir Path folder = Path.of("");

    @AfterEach
    void endProcesses() {
        OwnFolders.endProcesses(folder.resolve("data"));
    }

    @Test
    void guest_resumesWithItsAgentShareDiskNetworkAndCommand() throws Exception {
        Release.BDF240BC.unpack("linux.tar.xz", folder);
        List<String> launcher = new ArrayList<>(Queztl.command());
        launcher.add(1, "XDG_CACHE_HOME=" + folder.resolve("empty-cache"));
        OwnFolders own = new OwnFolders(folder.resolve("data"), launcher);
        Path share = folder.resolve("data/queztl/volumes/notes/_data");
        Files.writeString(share.resolve("later"), "written after the snapshot\n");
        own.done("snapshot", "check", "linux");
        own.done("restore", "-d", "--name", "linux", "linux");

        assertThat(own.done("exec", "linux", "sh", "-ec", CHECKS))
                .isEqualTo(
                        """
                        6.1.0-59-cloud-amd64
                        2
                        written by the host
                        written after the snapshot
                        first sector
                        second sector
                        third sector
                        """);
        assertThat(share.resolve("guest")).hasContent("written by the guest");
        assertThat(streams(replayExec(folder.resolve("data/queztl/linux.sock"))))
                .as("the reply to the release's client")
                .isEqualTo(streams(afterFirstLine(recorded("exec-reply.bin"))))
                .containsEntry(ExecFrames.OUTPUT, "input\n");

        own.done("exec", "-d", "linux", "sh", "-c", "echo end >/tmp/words");
        assertThat(own.done("wait", "linux")).isEqualTo("42\n");
        assertThat(own.done("logs", "linux")).contains("counted 2");
        assertThat(share.resolve("log"))
                .as("the file that was open")
                .hasContent("1 before\n2 after");
        assertThat(folder.resolve("empty-cache/queztl/debian")).as("a kernel").doesNotExist();
    }

    private static String recorded(String name) throws IOException {
        return Files.readString(Release.BDF240BC.file(name), ISO_8859_1);
    }

    private static String afterFirstLine(String bytes) {
        return bytes.substring(bytes.indexOf('\n') + 1);
    }

    /** Sends what the release's client sent, and returns the frames after the line of the reply. */
    private static String replayExec(Path socket) throws IOException {
        try (SocketChannel runner = SocketChannel.open(UnixDomainSocketAddress.of(socket));
                InputStream in = Channels.newInputStream(runner)) {
            runner.write(ISO_8859_1.encode(recorded("exec-request.bin")));
            return afterFirstLine(new String(in.readAllBytes(), ISO_8859_1));
        }
    }

    /** Joins the frames of each kind; how often consumed input is reported depends on timing. */
    private static Map<Integer, String> streams(String frames) {
        Map<Integer, String> streams = new TreeMap<>();
        for (ByteBuffer rest = ISO_8859_1.encode(frames); rest.hasRemaining(); ) {
            int kind = rest.get();
            byte[] data = new byte[rest.getInt()];
            rest.get(data);
            streams.merge(kind, new String(data, ISO_8859_1), String::concat);
        }
        streams.remove(ExecFrames.CONSUMED);
        return streams;
    }
}
