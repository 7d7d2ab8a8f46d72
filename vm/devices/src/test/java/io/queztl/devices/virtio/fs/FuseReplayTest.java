package io.queztl.devices.virtio.fs;

import static io.queztl.devices.virtio.fs.FuseLayout.O_RDWR;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.share.Errno;
import io.queztl.linux.Inotify;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import org.junit.jupiter.api.Test;

/** Replayed changes leave the host's files alone, whatever the guest sends. */
class FuseReplayTest extends FuseFixture {
    private static final long ROOT = FuseLayout.ROOT_ID;

    private ByteBuffer replay(int opcode, long node, Object... arguments) throws Exception {
        byte[] message = message(opcode, node, arguments);
        ByteBuffer.wrap(message).order(ByteOrder.LITTLE_ENDIAN).putInt(28, FuseReplay.BEFORE_RMDIR);
        return send(message);
    }

    @Test
    void changesThatTheHostDidNotMake_areRefused() throws Exception {
        assertThat(-replay(FuseLayout.UNLINK, ROOT, "file").getInt(4)).isEqualTo(Errno.EEXIST);
        assertThat(-replay(FuseLayout.RENAME, ROOT, ROOT, "file", "new").getInt(4))
                .isEqualTo(Errno.EEXIST);
        assertThat(-replay(FuseLayout.MKDIR, ROOT, 0L, "new").getInt(4)).isEqualTo(Errno.ENOENT);
        long handle = replay(FuseLayout.OPEN, lookUp("file"), O_RDWR, 0).getLong();
        assertThat(errno(FuseLayout.WRITE, 0, handle, 0L, 1, 0, 0L, 0L, "x")).isNotZero();
        assertThat(shared.toFile().list()).containsExactly("file");
        assertThat(Files.readString(shared.resolve("file"))).isEqualTo("content");
    }

    @Test
    void directoryMovedIntoItself_isRefused() throws Exception {
        long gone = replay(FuseLayout.LOOKUP, ROOT, "gone").getLong();
        assertThat(-replay(FuseLayout.RENAME, ROOT, gone, "gone", "inner").getInt(4))
                .isEqualTo(Errno.EINVAL);
    }

    @Test
    void tooManyChanges_endWithOneOfTheFolder() {
        ChangeList list = new ChangeList();
        for (int i = 0; i < 200_000; i++) {
            list.add(new Inotify.Event(1, Inotify.CREATE, 0, ""), "file" + i);
        }
        assertThat(new String(list.take(), StandardCharsets.ISO_8859_1))
                .hasSizeLessThan(1 << 20)
                .endsWith("\0a.\0");
        assertThat(list.take()).isEmpty();
    }
}
