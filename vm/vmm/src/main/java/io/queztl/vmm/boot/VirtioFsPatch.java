package io.queztl.vmm.boot;

import io.queztl.machine.memory.GuestMemory;
import io.queztl.vmm.boot.Kallsyms.Symbol;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Map;
import java.util.Set;

/**
 * Makes a loaded Linux 6.12 collect the reply of a virtio-fs request right after it has notified
 * the device ({@code docs/inside/share-cache.md}). The device has mostly replied by then, but the
 * driver would wait for an interrupt and a worker thread.
 *
 * <p>One call in {@code virtio_fs_enqueue_req} is redirected from {@code virtqueue_notify} to this
 * function, which is written into the padding between the kernel's functions:
 *
 * <pre>
 * queue = &amp;((struct virtio_fs *) vq-&gt;vdev-&gt;priv)-&gt;vqs[vq-&gt;index];
 * if (queue-&gt;fud-&gt;fc-&gt;active_background) return virtqueue_notify(vq);
 * virtqueue_disable_cb(vq);
 * virtqueue_notify(vq);
 * virtio_fs_requests_done_work(&amp;queue-&gt;done_work);  // enables interrupts again
 * </pre>
 *
 * <p>The sender of a background request holds a spinlock that its completion takes. Without one,
 * the caller may sleep, and a completion only wakes a sender. That argument holds for the series
 * whose source was read, so other kernels stay as they are.
 */
final class VirtioFsPatch {
    /** On the kernel's command line, the last of these two decides. Linux ignores them. */
    static final String ON = "queztl.virtiofs_poll=1", OFF = "queztl.virtiofs_poll=0";

    private static final String BANNER = "Linux version 6.12.";
    private static final Set<String> STRUCTS =
            Set.of(
                    "virtqueue",
                    "virtio_device",
                    "virtio_fs",
                    "virtio_fs_vq",
                    "fuse_dev",
                    "fuse_conn");

    private static final int CALL = 0xe8, CALL_BYTES = 5, NOP = 0x90, INT3 = 0xcc;

    /** Linux may write the accounting of its call depth before a function. */
    private static final int PREFIX_BYTES = 16;

    private static final int ROOM_BYTES = 256;

    /** The kernel is not as this patch expects. */
    private static final class MismatchException extends Exception {
        private static final long serialVersionUID = 1L;
    }

    private final Bytes image;
    private final Kallsyms symbols;
    private final Map<String, Btf.Struct> structs;
    private final ByteBuffer code = ByteBuffer.allocate(ROOM_BYTES).order(ByteOrder.LITTLE_ENDIAN);

    /** Where {@link #code} goes in the image. */
    private final long room;

    private VirtioFsPatch(Bytes image, Kallsyms symbols) throws MismatchException {
        this.image = image;
        this.symbols = symbols;
        if (!image.text(symbol("linux_banner").start()).startsWith(BANNER)) {
            throw new MismatchException();
        }
        long btf = symbol("__start_BTF").start();
        structs = Btf.structs(image.slice(btf, image.size() - btf), STRUCTS);

        // The entry code has its own huge page, so padding precedes it.
        room = symbol("__entry_text_start").start() - 2 * ROOM_BYTES & -ROOM_BYTES;
        for (byte each : image.copy(room - ROOM_BYTES, 2 * ROOM_BYTES)) {
            if (each != (byte) INT3) {
                throw new MismatchException();
            }
        }
    }

    /** Whether a kernel's command line asks for the patch. */
    static boolean isWanted(String commandLine) {
        return commandLine.lastIndexOf(ON) > commandLine.lastIndexOf(OFF);
    }

    /** Patches a kernel that has just been loaded; returns false if it does not fit. */
    static boolean apply(ElfKernel.Segment text, GuestMemory memory) {
        Bytes image =
                new Bytes(
                        memory.ram()
                                .asSlice(
                                        memory.offset(text.physical(), text.fileBytes()),
                                        text.fileBytes()));
        try {
            if (!(Kallsyms.find(image, text.virtual()) instanceof Kallsyms symbols)) {
                return false;
            }
            new VirtioFsPatch(image, symbols).write(memory, text.physical());
            return true;
        } catch (MismatchException | Bytes.TruncatedException e) {
            return false;
        }
    }

    private void write(GuestMemory memory, long physical) throws MismatchException {
        long notify = symbol("virtqueue_notify").start();
        long call = onlyCall(symbol("virtio_fs_enqueue_req"), notify);
        assemble(notify);
        memory.write(physical + room, code.array(), 0, code.position());
        memory.write32(physical + call + 1, (int) (room + PREFIX_BYTES - (call + CALL_BYTES)));
    }

    private void assemble(long notify) throws MismatchException {
        Arrays.fill(code.array(), 0, PREFIX_BYTES, (byte) NOP);
        code.position(PREFIX_BYTES);
        emit("488b87").putInt(offset("virtqueue", "vdev")); // mov rax, [rdi + ...]
        emit("488b80").putInt(offset("virtio_device", "priv")); // mov rax, [rax + ...]
        emit("488b80").putInt(offset("virtio_fs", "vqs")); // mov rax, [rax + ...]
        emit("698f").putInt(offset("virtqueue", "index")); // imul ecx, [rdi + ...], size
        code.putInt(struct("virtio_fs_vq").bytes());
        emit("4801c8"); // add rax, rcx
        emit("488b88").putInt(offset("virtio_fs_vq", "fud")); // mov rcx, [rax + ...]
        emit("488b89").putInt(offset("fuse_dev", "fc")); // mov rcx, [rcx + ...]
        emit("8b89").putInt(offset("fuse_conn", "active_background")); // mov ecx, [rcx + ...]
        emit("85c9"); // test ecx, ecx
        branch("0f85", notify); // jnz
        emit("5057"); // push rax; push rdi
        branch("e8", symbol("virtqueue_disable_cb").start()); // call
        emit("5f"); // pop rdi
        branch("e8", notify); // call
        emit("5f"); // pop rdi
        emit("4881c7").putInt(offset("virtio_fs_vq", "done_work")); // add rdi, ...
        branch("e9", symbol("virtio_fs_requests_done_work").start()); // jmp
    }

    private ByteBuffer emit(String hex) {
        return code.put(HexFormat.of().parseHex(hex));
    }

    private void branch(String opcode, long target) {
        emit(opcode);
        code.putInt((int) (target - (room + code.position() + Integer.BYTES)));
    }

    private long onlyCall(Symbol caller, long callee) throws MismatchException {
        long found = -1;
        for (long at = caller.start(); at + CALL_BYTES <= caller.end(); at++) {
            if (image.u8(at) == CALL && at + CALL_BYTES + image.i32(at + 1) == callee) {
                if (found >= 0) {
                    throw new MismatchException();
                }
                found = at;
            }
        }
        if (found < 0) {
            throw new MismatchException();
        }
        return found;
    }

    private Symbol symbol(String name) throws MismatchException {
        if (symbols.symbol(name) instanceof Symbol symbol) {
            return symbol;
        }
        throw new MismatchException();
    }

    private Btf.Struct struct(String name) throws MismatchException {
        if (structs.get(name) instanceof Btf.Struct struct) {
            return struct;
        }
        throw new MismatchException();
    }

    private int offset(String struct, String member) throws MismatchException {
        if (struct(struct).offsets().get(member) instanceof Integer offset) {
            return offset;
        }
        throw new MismatchException();
    }
}
