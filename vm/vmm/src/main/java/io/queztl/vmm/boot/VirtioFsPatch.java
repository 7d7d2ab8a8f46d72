package io.queztl.vmm.boot;

import io.queztl.devices.virtio.fs.VirtioFs;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.vmm.boot.Kallsyms.Symbol;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Map;
import java.util.Set;

/**
 * Changes the virtio-fs driver of a loaded Linux 6.12 in four ways ({@code
 * docs/inside/share-cache.md}). The new code is written into the padding between the kernel's
 * functions.
 *
 * <p><b>Replies.</b> The device has mostly replied when its notification returns, but the driver
 * would wait for an interrupt and a worker thread. So one call in {@code virtio_fs_enqueue_req} is
 * redirected from {@code virtqueue_notify} to this function:
 *
 * <pre>
 * queue = &amp;((struct virtio_fs *) vq-&gt;vdev-&gt;priv)-&gt;vqs[vq-&gt;index];
 * queue-&gt;fud-&gt;fc-&gt;iq.reqctr |= PATCHED;
 * if (queue-&gt;fud-&gt;fc-&gt;active_background) return virtqueue_notify(vq);
 * virtqueue_disable_cb(vq);
 * virtqueue_notify(vq);
 * virtio_fs_requests_done_work(&amp;queue-&gt;done_work);  // enables interrupts again
 * </pre>
 *
 * <p>The sender of a background request holds a spinlock that its completion takes. Without one,
 * the caller may sleep, and a completion only wakes a sender. That argument holds for the series
 * whose source was read, so other kernels stay as they are.
 *
 * <p><b>Mappings.</b> FUSE's operations {@code mmap} and {@code mprotect} begin with this:
 *
 * <pre>
 * if (is_virtio_fs(file) &amp;&amp; flags &amp; VM_MAYSHARE
 *         &amp;&amp; fuse_file_ioctl(file, MAPPED, place_of_inode | flags &amp; VM_WRITE) == 1)
 *     invalidate_inode_pages2(file-&gt;f_mapping);
 * </pre>
 *
 * <p><b>Appends.</b> Unless one request is certain to append it all, {@code write_iter} does this:
 *
 * <pre>
 * fuse_file_ioctl(file, APPENDING, count);
 * result = fuse_file_write_iter(iocb, from);
 * return result == count ? result : fuse_file_ioctl(file, APPENDED, result);
 * </pre>
 *
 * <p><b>Locks on directories.</b> FUSE's directories get the operation {@code flock}:
 *
 * <pre>
 * is_virtio_fs(file) ? fuse_file_flock(file, command, lock) : locks_lock_inode_wait(inode, lock);
 * </pre>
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
                    "fuse_conn",
                    "fuse_iqueue",
                    "fuse_file",
                    "fuse_inode",
                    "address_space",
                    "xarray",
                    "kiocb",
                    "iov_iter",
                    "file",
                    "inode",
                    "super_block",
                    "vm_area_struct",
                    "file_operations",
                    "vm_operations_struct");

    private static final int CALL = 0xe8, CALL_BYTES = 5, NOP = 0x90, INT3 = 0xcc;

    /** Linux may write the accounting of its call depth before a function. */
    private static final int PREFIX_BYTES = 16;

    private static final int ROOM_BYTES = 1024;

    /** The most data of a request. Each segment of a write may waste two partial pages of it. */
    private static final int REQUEST_BYTES = 1 << 20, SEGMENT_SHIFT = 13;

    /** From {@code attr_version} to {@code writepages} in {@code struct fuse_inode}. */
    private static final int TO_PENDING_WRITES = 96;

    /** The first instruction of a function that is called through a pointer. */
    private static final String ENDBR64 = "f30f1efa";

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
            new VirtioFsPatch(image, symbols).write(memory, text);
            return true;
        } catch (MismatchException | Bytes.TruncatedException e) {
            return false;
        }
    }

    private void write(GuestMemory memory, ElfKernel.Segment text) throws MismatchException {
        long physical = text.physical();
        long notify = symbol("virtqueue_notify").start();
        long call = onlyCall(symbol("virtio_fs_enqueue_req"), notify);
        long fuseMmap = symbol("fuse_file_mmap").start();
        long mmap =
                operation(
                        "fuse_file_operations",
                        "file_operations",
                        "mmap",
                        text.virtual() + fuseMmap);
        long fuseWrite = symbol("fuse_file_write_iter").start();
        long write =
                operation(
                        "fuse_file_operations",
                        "file_operations",
                        "write_iter",
                        text.virtual() + fuseWrite);
        long mprotect = operation("fuse_file_vm_ops", "vm_operations_struct", "mprotect", 0);
        long flock = operation("fuse_dir_operations", "file_operations", "flock", 0);

        assembleNotify(notify);
        long announce = assembleAnnounce();
        Map<Long, Long> operations =
                Map.of(
                        mmap, assembleMmap(announce, fuseMmap),
                        mprotect, assembleMprotect(announce),
                        write, assembleWrite(fuseWrite),
                        flock, assembleFlock());
        memory.write(physical + room, code.array(), 0, code.position());
        memory.write32(physical + call + 1, (int) (room + PREFIX_BYTES - (call + CALL_BYTES)));
        operations.forEach((at, target) -> memory.write64(physical + at, text.virtual() + target));
    }

    /** Returns where a table of operations has a pointer, which must have the expected value. */
    private long operation(String table, String struct, String member, long expected)
            throws MismatchException {
        long at = symbol(table).start() + offset(struct, member);
        if (image.i64(at) != expected) {
            throw new MismatchException();
        }
        return at;
    }

    private void assembleNotify(long notify) throws MismatchException {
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
        int counter = offset("fuse_conn", "iq") + offset("fuse_iqueue", "reqctr");
        emit("8089").putInt(counter + 7).put((byte) (VirtioFs.PATCHED >>> 56)); // or [rcx + ...]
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

    /** Assembles a function of the file in rdi and the flags in rdx, which returns 0. */
    private long assembleAnnounce() throws MismatchException {
        long done = here();
        emit("31c0c3cc"); // xor eax, eax; ret; int3
        long start = here();
        compareFileSystem();
        branch("0f85", done); // jne
        emit("f6c280"); // test dl, VM_MAYSHARE
        branch("0f84", done); // jz
        emit("83e202"); // and edx, VM_WRITE
        emit("480397").putInt(offset("file", "f_mapping")); // add rdx, [rdi + ...]
        branch("482b15", symbol("page_offset_base").start()); // sub rdx, [rip + ...]
        emit("48b8").putLong(placeFromMapping()); // mov rax, ...
        emit("4801c2"); // add rdx, rax
        emit("57be").putInt(VirtioFs.MAPPED); // push rdi; mov esi, ...
        branch("e8", symbol("fuse_file_ioctl").start()); // call
        emit("5f83f801"); // pop rdi; cmp eax, 1
        branch("0f85", done); // jne
        emit("488bbf").putInt(offset("file", "f_mapping")); // mov rdi, [rdi + ...]
        branch("e8", symbol("invalidate_inode_pages2").start()); // call
        branch("e9", done); // jmp
        return start;
    }

    /** What turns the physical address of an inode's {@code i_data} into its place. */
    private long placeFromMapping() throws MismatchException {
        int marks = offset("address_space", "i_pages") + offset("xarray", "xa_flags");
        // writepages ends a union without a name.
        int writes = offset("fuse_inode", "attr_version") + TO_PENDING_WRITES;
        boolean known = writes + Long.BYTES == offset("fuse_inode", "state");
        long distance = known ? writes - offset("inode", "i_data") - marks : 0;
        return distance << VirtioFs.MAPPED_ADDRESS_BITS | marks;
    }

    private long assembleWrite(long fuseWrite) throws MismatchException {
        // Both are in the unions without a name that follow.
        int count = offset("iov_iter", "iov_offset") + 2 * Long.BYTES;
        int segments = count + Long.BYTES;
        int file = offset("kiocb", "ki_filp");
        long ioctl = symbol("fuse_file_ioctl").start();

        long done = here();
        emit("c3cc"); // ret; int3
        long announced = here();
        emit("488b96").putInt(count); // mov rdx, [rsi + ...]
        emit("41505257564c89c7"); // push r8; push rdx; push rdi; push rsi; mov rdi, r8
        emit("be").putInt(VirtioFs.APPENDING); // mov esi, ...
        branch("e8", ioctl); // call
        emit("5e5f"); // pop rsi; pop rdi
        branch("e8", fuseWrite); // call
        emit("5a5f4839d0"); // pop rdx; pop rdi; cmp rax, rdx
        branch("0f84", done); // je
        emit("4889c2be").putInt(VirtioFs.APPENDED); // mov rdx, rax; mov esi, ...
        branch("e9", ioctl); // jmp

        long start = here();
        emit(ENDBR64 + "f687").putInt(offset("kiocb", "ki_flags")).put((byte) 0x10); // IOCB_APPEND
        branch("0f84", fuseWrite); // jz
        emit("57488bbf").putInt(file); // push rdi; mov rdi, [rdi + ...]
        compareFileSystem();
        emit("4989f85f"); // mov r8, rdi; pop rdi
        branch("0f85", fuseWrite); // jne
        emit("41f680").putInt(offset("file", "f_flags") + 1).put((byte) 4); // test O_APPEND
        branch("0f84", announced); // jz
        emit("498b80").putInt(offset("file", "private_data")); // mov rax, [r8 + ...]
        emit("f680").putInt(offset("fuse_file", "open_flags")).put((byte) 1); // FOPEN_DIRECT_IO
        branch("0f84", announced); // jz
        emit("488b86").putInt(segments); // mov rax, [rsi + ...]
        emit("48c1e0").put((byte) SEGMENT_SHIFT); // shl rax, ...
        emit("480386").putInt(count); // add rax, [rsi + ...]
        emit("483d").putInt(REQUEST_BYTES); // cmp rax, ...
        branch("0f87", announced); // ja
        branch("e9", fuseWrite); // jmp
        return start;
    }

    private long assembleMmap(long announce, long fuseMmap) throws MismatchException {
        long start = here();
        // vm_flags is in the union without a name that follows.
        int flags = offset("vm_area_struct", "vm_page_prot") + Long.BYTES;
        emit(ENDBR64 + "5756"); // push rdi; push rsi
        emit("488b96").putInt(flags); // mov rdx, [rsi + ...]
        branch("e8", announce); // call
        emit("5e5f"); // pop rsi; pop rdi
        branch("e9", fuseMmap); // jmp
        return start;
    }

    private long assembleMprotect(long announce) throws MismatchException {
        long start = here();
        emit(ENDBR64 + "4889ca"); // mov rdx, rcx
        emit("488bbf").putInt(offset("vm_area_struct", "vm_file")); // mov rdi, [rdi + ...]
        branch("e9", announce); // jmp
        return start;
    }

    private long assembleFlock() throws MismatchException {
        long start = here();
        emit(ENDBR64);
        compareFileSystem();
        branch("0f84", symbol("fuse_file_flock").start()); // je
        emit("488bbf").putInt(offset("file", "f_inode")); // mov rdi, [rdi + ...]
        emit("4889d6"); // mov rsi, rdx
        branch("e9", symbol("locks_lock_inode_wait").start()); // jmp
        return start;
    }

    /** Sets ZF if the file in rdi is one of virtio-fs, and not of a FUSE server in the guest. */
    private void compareFileSystem() throws MismatchException {
        emit("488b87").putInt(offset("file", "f_inode")); // mov rax, [rdi + ...]
        emit("488b80").putInt(offset("inode", "i_sb")); // mov rax, [rax + ...]
        branch("488d0d", symbol("virtio_fs_type").start()); // lea rcx, [rip + ...]
        emit("483988").putInt(offset("super_block", "s_type")); // cmp [rax + ...], rcx
    }

    private long here() {
        return room + code.position();
    }

    private ByteBuffer emit(String hex) {
        return code.put(HexFormat.of().parseHex(hex));
    }

    private void branch(String opcode, long target) {
        emit(opcode);
        code.putInt((int) (target - (here() + Integer.BYTES)));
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
