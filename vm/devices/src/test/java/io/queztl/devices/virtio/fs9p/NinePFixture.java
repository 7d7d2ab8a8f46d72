package io.queztl.devices.virtio.fs9p;

import static io.queztl.devices.virtio.fs9p.NinePLayout.*;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.queztl.devices.virtio.VirtioDevice;
import io.queztl.devices.virtio.VirtioDeviceFixture;
import io.queztl.linux.HostFolder;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.testkit.virtio.VirtqueueDriver;
import io.queztl.testkit.virtio.VirtqueueDriver.Buffer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.io.TempDir;

/** A guest that speaks 9P to the host, whose folder it shares. */
abstract class NinePFixture extends VirtioDeviceFixture {
    static final String SECRET = "what is outside";

    /** Where the attributes are in the answer to T_GETATTR. */
    static final int MODE = HEADER + 8 + QID;

    static final int DEVICE = MODE + 20;
    static final int SIZE = MODE + 28;

    private static final long ANSWER = DATA + (1 << 18);
    private static final int ANSWER_BYTES = 1 << 17;

    @TempDir Path temporary = Path.of("");
    Path shared = Path.of("");
    Path outside = Path.of("");
    final NinePClient client = new NinePClient();
    private @Nullable HostFolder folder;

    /** Makes a folder to share, and one outside of it, to which a link in the first one leads. */
    static void makeFolders(Path shared, Path outside) throws IOException {
        assumeThat(HostFolder.available()).as("sharing a folder needs Linux").isTrue();
        Files.createDirectories(outside);
        Files.writeString(outside.resolve("secret"), SECRET);
        Files.createDirectories(shared.resolve("sub/deep"));
        Files.writeString(shared.resolve("hello"), "hello, guest");
        Files.writeString(shared.resolve("sub/deep/file"), "deep");
        Files.createSymbolicLink(shared.resolve("way-out"), outside);
    }

    @Override
    protected VirtioDevice create(GuestMemory ram) throws Exception {
        shared = temporary.resolve("shared");
        outside = temporary.resolve("outside");
        makeFolders(shared, outside);
        return device(ram, HostFolder.open(bytes(shared)), false);
    }

    private Virtio9p device(GuestMemory ram, HostFolder opened, boolean readOnly) {
        folder = opened;
        return new Virtio9p("share", ram, opened, "tag", readOnly, 0, 0);
    }

    /** A path as {@link HostFolder} takes it. */
    static byte[] bytes(Path path) {
        return path.toString().getBytes(StandardCharsets.UTF_8);
    }

    /** Puts another device in the place of the one that there is. */
    final void replaceDevice(HostFolder opened, boolean readOnly) {
        device.close();
        closeFolder();
        device = device(memory, opened, readOnly);
        attachBus();
    }

    @AfterEach
    void closeFolder() {
        if (folder != null) {
            folder.close();
        }
    }

    /** Sends a message; the answer from its type on. */
    final ByteBuffer send(byte[] message) throws Exception {
        memory.write(DATA, message);
        Buffer request = new Buffer(DATA, message.length, false);
        int id = queues[0].add(List.of(request, new Buffer(ANSWER, ANSWER_BYTES, true)));
        registers.notifyQueue(0);
        VirtqueueDriver.Used used = null;
        for (int i = 0; i < 1000 && used == null; i++) {
            used = queues[0].poll();
            Thread.yield();
        }
        used = used == null ? await(0) : used;
        assertThat(used.id()).isEqualTo(id);
        byte[] answer = new byte[used.written()];
        memory.read(ANSWER, answer, 0, answer.length);
        ByteBuffer b = ByteBuffer.wrap(answer).order(ByteOrder.LITTLE_ENDIAN);
        assertThat(b.getInt()).isEqualTo(answer.length);
        return b;
    }

    /** Sends a request that must succeed; the answer's fields. */
    final ByteBuffer ok(NinePClient message) throws Exception {
        byte[] bytes = message.end();
        ByteBuffer b = send(bytes);
        int type = b.get();
        short tag = b.getShort();
        assertThat(type)
                .as("errno %d", type == R_ERROR ? b.getInt(HEADER) : 0)
                .isEqualTo(bytes[4] + 1);
        assertThat(tag).isEqualTo((short) 7);
        return b;
    }

    /** Sends a request that must fail; the error. */
    final int fails(NinePClient message) throws Exception {
        ByteBuffer b = send(message.end());
        assertThat(b.get()).isEqualTo((byte) R_ERROR);
        return b.getInt(HEADER);
    }

    /** Starts the driver and a session, whose fid 0 is the shared folder. */
    final void attach() throws Exception {
        start(~0L >>> 40);
        send(NinePClient.version());
        ok(client.begin(T_ATTACH).u32(0).u32(NO_FID).text("root").text("").u32(0));
    }

    /** Begins the session again: the server forgets all fids. */
    final void attachAgain() throws Exception {
        send(NinePClient.version());
        ok(client.begin(T_ATTACH).u32(0).u32(NO_FID).text("").text("").u32(0));
    }

    final NinePClient walk(int from, int to, String... names) {
        NinePClient message = client.begin(T_WALK).u32(from).u32(to).u16(names.length);
        for (String name : names) {
            message = message.text(name);
        }
        return message;
    }

    final void go(int to, String... names) throws Exception {
        assertThat(ok(walk(0, to, names)).getShort()).isEqualTo((short) names.length);
    }

    final void open(int fid, int flags) throws Exception {
        ok(client.begin(T_OPEN).u32(fid).u32(flags));
    }

    final String read(int fid) throws Exception {
        ByteBuffer b = ok(client.begin(T_READ).u32(fid).u64(0).u32(1000));
        byte[] data = new byte[b.getInt()];
        b.get(data);
        return new String(data, StandardCharsets.ISO_8859_1);
    }

    final void write(int fid, long offset, String text) throws Exception {
        byte[] data = text.getBytes(StandardCharsets.US_ASCII);
        ok(client.begin(T_WRITE).u32(fid).u64(offset).u32(data.length).raw(data));
    }

    final void clunk(int fid) throws Exception {
        ok(client.begin(T_CLUNK).u32(fid));
    }

    final List<String> list(int fid) throws Exception {
        List<String> names = new ArrayList<>();
        long offset = 0;
        for (; ; ) {
            ByteBuffer b = ok(client.begin(T_READDIR).u32(fid).u64(offset).u32(300));
            if (b.getInt() == 0) {
                return names;
            }
            while (b.hasRemaining()) {
                b.position(b.position() + QID);
                offset = b.getLong();
                b.get();
                byte[] name = new byte[b.getShort()];
                b.get(name);
                names.add(new String(name, StandardCharsets.ISO_8859_1));
            }
        }
    }

    final ByteBuffer attributes(int fid) throws Exception {
        return ok(client.begin(T_GETATTR).u32(fid).u64(-1));
    }

    final NinePClient change(int fid, int which, int mode, int user, int group) {
        return client.begin(T_SETATTR)
                .u32(fid)
                .u32(which)
                .u32(mode)
                .u32(user)
                .u32(group)
                .u64(0)
                .u64(0)
                .u64(0)
                .u64(0)
                .u64(0);
    }
}
