package io.queztl.devices.virtio.fs;

import static io.queztl.devices.virtio.fs.FuseLayout.*;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.share.DefaultOwner;
import io.queztl.devices.share.InputGate;
import io.queztl.devices.share.Share;
import io.queztl.devices.virtio.VirtioDevice;
import io.queztl.devices.virtio.VirtioDeviceFixture;
import io.queztl.linux.HostFolder;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.testkit.time.ManualTimers;
import io.queztl.testkit.virtio.VirtqueueDriver;
import io.queztl.testkit.virtio.VirtqueueDriver.Buffer;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** A guest that speaks FUSE to a shared folder, which has the file {@code file}. */
abstract class FuseFixture extends VirtioDeviceFixture {
    static final long ALL = Long.MAX_VALUE;

    /** Where a request that waits has its header, behind the flags that Linux keeps for it. */
    static final long WAITER = DATA + (1 << 19);

    private static final long REPLY = DATA + (1 << 18);

    @TempDir Path temporary = Path.of("");
    Path shared = Path.of("");
    final ManualTimers clock = new ManualTimers();
    final InputGate gate = new InputGate(clock);
    final List<String> warnings = new CopyOnWriteArrayList<>();

    /** Whether the guest's kernel has the patch for virtio-fs. */
    boolean patched = true;

    private final List<AutoCloseable> opened = new ArrayList<>();

    static HostFolder open(Path folder) {
        return HostFolder.open(folder.toString().getBytes(StandardCharsets.UTF_8));
    }

    /** A request of integers, longs, names and bytes. */
    static byte[] message(int opcode, long node, Object... arguments) {
        ByteBuffer b = ByteBuffer.allocate(8192).order(ByteOrder.LITTLE_ENDIAN);
        b.putInt(0).putInt(opcode).putLong(VirtioFs.PATCHED | 7).putLong(node).position(IN_HEADER);
        for (Object argument : arguments) {
            switch (argument) {
                case Integer value -> b.putInt(value);
                case Long value -> b.putLong(value);
                case String name -> b.put(name.getBytes(StandardCharsets.ISO_8859_1)).put((byte) 0);
                default -> b.put((byte[]) argument);
            }
        }
        return Arrays.copyOf(b.putInt(0, b.position()).array(), b.position());
    }

    @Override
    protected VirtioDevice create(GuestMemory ram) throws Exception {
        shared = Files.createDirectory(temporary.resolve("shared"));
        Files.writeString(shared.resolve("file"), "content");
        return new VirtioFs("share", ram, share(false, false), "tag", 1, gate);
    }

    /** The folder as one more VM has it. */
    final Share share(boolean readOnly, boolean fill) {
        HostFolder folder = closedLater(open(shared));
        return closedLater(
                new Share(folder, readOnly, new DefaultOwner(0, 0, false), fill, warnings::add));
    }

    final <T extends AutoCloseable> T closedLater(T resource) {
        opened.addFirst(resource);
        return resource;
    }

    final void replaceDevice(Share share) {
        device.close();
        device = new VirtioFs("share", memory, share, "tag", 1, gate);
        attachBus();
        startDriver();
    }

    @BeforeEach
    final void startDriver() {
        start(0);
    }

    @AfterEach
    void closeAll() throws Exception {
        device.close();
        for (AutoCloseable resource : opened) {
            resource.close();
        }
    }

    /** Sends a request; the reply, positioned behind its header. */
    final ByteBuffer send(byte[] message) throws Exception {
        memory.write(DATA, message);
        if (!patched) {
            memory.write64(DATA + 8, 7);
        }
        Buffer request = new Buffer(DATA, message.length, false);
        int id = queues[1].add(List.of(request, new Buffer(REPLY, 1 << 16, true)));
        registers.notifyQueue(1);
        VirtqueueDriver.Used used = await(1);
        assertThat(used.id()).isEqualTo(id);
        byte[] reply = new byte[used.written()];
        memory.read(REPLY, reply, 0, reply.length);
        ByteBuffer b = ByteBuffer.wrap(reply).order(ByteOrder.LITTLE_ENDIAN);
        return b.position(Math.min(OUT_HEADER, reply.length));
    }

    final int errno(int opcode, long node, Object... arguments) throws Exception {
        return -send(message(opcode, node, arguments)).getInt(4);
    }

    final ByteBuffer ok(int opcode, long node, Object... arguments) throws Exception {
        ByteBuffer reply = send(message(opcode, node, arguments));
        assertThat(-reply.getInt(4)).as("errno").isZero();
        assertThat(reply.getInt(0)).isEqualTo(reply.limit());
        return reply;
    }

    final long lookUp(String name) throws Exception {
        return ok(LOOKUP, ROOT_ID, name).getLong();
    }

    final long open(String name) throws Exception {
        return ok(OPEN, lookUp(name), O_RDWR, 0).getLong();
    }

    final String read(long handle) throws Exception {
        return StandardCharsets.ISO_8859_1.decode(ok(READ, 0, handle, 0L, 100)).toString();
    }

    /** Announces a writable shared mapping, and returns the result. */
    final int map(long handle) throws Exception {
        return ok(IOCTL, 0, handle, 0, VirtioFs.MAPPED, 0xfbL, 0, 0).getInt();
    }

    /** The errno of SETLK. */
    final int lock(long handle, long owner, int type, long start, long end) throws Exception {
        return errno(SETLK, 0, handle, owner, start, end, type, (int) owner, 0);
    }

    /** Sends SETLKW for a write lock, laid out as Linux does it, and does not wait. */
    final void waitForLock(long handle, long owner, long start, long end) {
        byte[] message = message(SETLKW, 0, handle, owner, start, end, F_WRLCK, 0, 0);
        memory.write(WAITER, Arrays.copyOf(message, IN_HEADER));
        memory.write(WAITER + 256, message);
        queues[1].add(
                List.of(
                        new Buffer(WAITER, IN_HEADER, false),
                        new Buffer(WAITER + 256 + IN_HEADER, message.length - IN_HEADER, false),
                        new Buffer(WAITER + IN_HEADER, OUT_HEADER, true)));
        registers.notifyQueue(1);
    }

    /** The errno with which the wait ends. */
    final int awaitWaiter() throws Exception {
        assertThat(await(1).written()).isEqualTo(OUT_HEADER);
        byte[] reply = new byte[OUT_HEADER];
        memory.read(WAITER + IN_HEADER, reply, 0, OUT_HEADER);
        return -ByteBuffer.wrap(reply).order(ByteOrder.LITTLE_ENDIAN).getInt(4);
    }
}
