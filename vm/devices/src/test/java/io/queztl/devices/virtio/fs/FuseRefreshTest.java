package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.ENOENT;
import static io.queztl.devices.share.Errno.ESTALE;
import static io.queztl.devices.virtio.fs.FuseLayout.*;
import static java.nio.file.StandardOpenOption.APPEND;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.share.InputGate;
import io.queztl.linux.FileLocks;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.OpenFile;
import io.queztl.machine.time.VmClock;
import io.queztl.testkit.virtio.VirtqueueDriver.Buffer;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The agent learns of the host's writes to open files, and input waits until it has acted. */
class FuseRefreshTest extends FuseFixture {
    /** The offset of {@code size} in {@code fuse_entry_out}. */
    private static final int SIZE = OUT_HEADER + 48;

    /** That of {@code entry_valid}. */
    private static final int NAME_SECONDS = OUT_HEADER + 16;

    private long node;

    private static byte[] agents(byte[] message) {
        ByteBuffer.wrap(message).order(ByteOrder.LITTLE_ENDIAN).putInt(28, FuseRefresh.GROUP);
        return message;
    }

    private static byte[] next() {
        return agents(message(LOOKUP, FuseRefresh.DIRECTORY_ID, "next"));
    }

    @BeforeEach
    void startAgent() throws Exception {
        assertThat(send(agents(message(LOOKUP, ROOT_ID, "any"))).getLong())
                .isEqualTo(FuseRefresh.DIRECTORY_ID);
        node = lookUp("file");
    }

    /** Sends a request without waiting for its reply, and returns the ID of its chain. */
    private int submit(long address, byte[] message) {
        memory.write(address + 256, message);
        int id =
                queues[1].add(
                        List.of(
                                new Buffer(address + 256, message.length, false),
                                new Buffer(address + IN_HEADER, OUT_HEADER, true),
                                new Buffer(address + 512, 256, true)));
        registers.notifyQueue(1);
        return id;
    }

    private void agentWaits() throws Exception {
        submit(WAITER, next());
        ok(READ, node, ok(OPEN, node, 0, 0).getLong(), 0L, 1, 0);
    }

    private void assertRefreshed(long size) throws Exception {
        ByteBuffer found = send(next());
        assertThat(found.getLong(OUT_HEADER)).isEqualTo(node);
        assertThat(found.getLong(SIZE)).isEqualTo(size);
        ByteBuffer opened = send(agents(message(OPEN, node, 0, 0)));
        assertThat(opened.getInt(OUT_HEADER + 8) & KEEP_CACHE).isZero();
        ok(RELEASE, node, opened.getLong());
    }

    private boolean admitsInput() {
        return gate.isOpen() && gate.isRefreshed(System.nanoTime());
    }

    @Test
    void writeByAnyName_wakesTheAgent_andHoldsInputUntilItReturns() throws Exception {
        agentWaits();
        Path link = Files.createLink(temporary.resolve("link"), shared.resolve("file"));
        Files.writeString(link, "+", APPEND);
        assertThat(awaitWaiter()).isEqualTo(ENOENT);
        assertRefreshed(8);
        assertThat(admitsInput()).isFalse();
        agentWaits();
        assertThat(admitsInput()).isTrue();
    }

    @Test
    void agentWithoutProgress_isGivenUpOnlyInAnIdleGuest() {
        OutdatedFiles files = new OutdatedFiles(gate, () -> {});
        files.setAgent(true);
        files.add(1);
        long patience = 1;
        gate.watch(() -> true);
        for (int check = 0; check < 1000; check++) {
            assertThat(files.isDone(System.nanoTime(), patience)).isFalse();
        }
        gate.watch(() -> false);
        Awaitility.await("the end of the wait")
                .atMost(Duration.ofNanos(InputGate.MOST_PATIENCE_NANOS / 2))
                .until(() -> files.isDone(System.nanoTime(), patience));
    }

    @Test
    void pausedGuest_isNotGivenUp() {
        VmClock paused = new VmClock();
        paused.pause();
        OutdatedFiles files = new OutdatedFiles(new InputGate(paused), () -> {});
        files.setAgent(true);
        files.add(1);
        for (int check = 0; check < 1000; check++) {
            assertThat(files.isDone(System.nanoTime(), 1)).isFalse();
        }
    }

    @Test
    void replyThatAnnouncesAWrite_followsTheRefresh_alsoAfterARestore() throws Exception {
        agentWaits();
        Files.writeString(shared.resolve("file"), "new");
        Files.createFile(shared.resolve("done"));
        assertThat(awaitWaiter()).isEqualTo(ENOENT);
        int lookup = submit(WAITER + 1024, message(LOOKUP, ROOT_ID, "done"));
        assertRefreshed(3);

        VirtioFs fs = (VirtioFs) device;
        VirtioFsState state = fs.state();
        assertThat(state.withheld()).hasSize(1);
        fs.restore(state);
        fs.resume();
        assertThat(await(1).id()).isEqualTo(lookup);
    }

    @Test
    void unlock_followsTheWriteBackOfMappings_alsoAfterARestore() throws Exception {
        long handle = open("file");
        ok(SETLK, 0, handle, 1L, 0L, ALL, F_WRLCK, 0, LOCK_FLOCK);
        map(handle);
        agentWaits();
        byte[] unlock = message(SETLK, 0, handle, 1L, 0L, ALL, F_UNLCK, 0, LOCK_FLOCK);
        int id = submit(WAITER + 1024, unlock);
        assertThat(awaitWaiter()).isEqualTo(ENOENT);
        VirtioFs fs = (VirtioFs) device;
        VirtioFsState state = fs.state();
        assertThat(state.unlocks()).hasSize(1);
        assertThat(state.files().getFirst().mapping()).isEqualTo(Mappings.WRITES);
        try (Entry entry = share(false, false).folder().find("file");
                OpenFile host = entry.open(0)) {
            assertThat(FileLocks.flock(host, FileLocks.Kind.READ)).isFalse();
            fs.restore(state);
            fs.resume();
            assertThat(await(1).id()).isEqualTo(id);
            assertThat(FileLocks.flock(host, FileLocks.Kind.READ)).isTrue();
        }
    }

    @Test
    void unlock_waitsOnlyWhileTheGuestHasDirtyPagesOrPendingWrites() throws Exception {
        long marks = WAITER + 4096;
        long place = 8L << VirtioFs.MAPPED_ADDRESS_BITS | marks | 2;
        ok(IOCTL, 0, open("file"), 0, VirtioFs.MAPPED, place, 0, 0);
        memory.write32(marks, 0x21);
        assertThat(gate.requestWriteBack()).isFalse();
        memory.write64(marks + 8, 1);
        assertThat(gate.requestWriteBack()).isTrue();
        memory.write64(marks + 8, 0);
        memory.write32(marks, 1 << 25);
        assertThat(gate.requestWriteBack()).isTrue();
    }

    @Test
    void restoredGuest_hasItsOpenFilesRefreshedBeforeAnyInput() throws Exception {
        agentWaits();
        VirtioFs fs = (VirtioFs) device;
        fs.restore(fs.state());
        fs.resume();
        assertThat(admitsInput()).isFalse();
        assertThat(awaitWaiter()).isEqualTo(ENOENT);
        assertRefreshed(7);
    }

    @Test
    void writeBetweenLookupAndOpen_isRefreshedBeforeTheOpenReturns() throws Exception {
        submit(WAITER, next());
        Files.writeString(shared.resolve("file"), "+", APPEND);
        int open = submit(WAITER + 1024, message(OPEN, node, 0, 0));
        assertThat(awaitWaiter()).isEqualTo(ENOENT);
        assertRefreshed(8);
        submit(WAITER, next());
        assertThat(await(1).id()).isEqualTo(open);
    }

    private static byte[] nextOrRecall() {
        return agents(message(LOOKUP, FuseRefresh.DIRECTORY_ID, FuseRefresh.RECALLING_NAME));
    }

    private ByteBuffer recalling(byte[] message) throws Exception {
        ByteBuffer.wrap(message).order(ByteOrder.LITTLE_ENDIAN).putInt(28, FuseRecall.GROUP);
        return send(message);
    }

    /** Returns for how many seconds a busy guest may keep the file. */
    private long secondsWithAgent(byte[] wait) throws Exception {
        submit(WAITER, wait);
        for (int i = 0; i < GuestCache.REQUESTS_BEFORE_LEASES; i++) {
            lookUp("file");
        }
        Thread.sleep(50); // A file that has just changed is not delegated.
        return ok(LOOKUP, ROOT_ID, "file").getLong(NAME_SECONDS);
    }

    @Test
    void agentOfAnEarlierVersion_getsNoDelegation() throws Exception {
        assertThat(secondsWithAgent(next())).isZero();
    }

    @Test
    void delegatedFileGetsALinkElsewhere_isRecalledBeforeAnyInput() throws Exception {
        assertThat(secondsWithAgent(nextOrRecall())).isEqualTo(Delegations.SECONDS);
        Files.createLink(temporary.resolve("link"), shared.resolve("file"));
        assertThat(admitsInput()).isFalse();
        assertThat(awaitWaiter()).isEqualTo(ENOENT);
        assertThat(-send(nextOrRecall()).getInt(4)).isEqualTo(FuseRecall.RECALL);
        assertThat(-recalling(message(FuseLayout.GETATTR, node, 0, 0, 0L)).getInt(4))
                .isEqualTo(ESTALE);
        ByteBuffer found = recalling(message(LOOKUP, ROOT_ID, "file"));
        assertThat(found.getLong(OUT_HEADER)).isEqualTo(node);
        assertThat(found.getLong(NAME_SECONDS)).isZero();
        assertThat(admitsInput()).isFalse();
        agentWaits();
        assertThat(admitsInput()).isTrue();
    }

    @Test
    void renameOfADelegatedFile_succeedsAfterOneMoreLookup() throws Exception {
        assertThat(secondsWithAgent(nextOrRecall())).isPositive();
        assertThat(errno(FuseLayout.RENAME, ROOT_ID, (long) ROOT_ID, "file", "new"))
                .isEqualTo(ESTALE);
        assertThat(ok(LOOKUP, ROOT_ID, "file").getLong(NAME_SECONDS)).isZero();
        ok(FuseLayout.RENAME, ROOT_ID, (long) ROOT_ID, "file", "new");
        assertThat(((VirtioFs) device).state().delegations()).isEmpty();
    }

    @Test
    void fileThatIsOpenForWriting_mayNotBeWrittenBack() throws Exception {
        long handle = ok(OPEN, node, O_RDWR, 0).getLong();
        assertThat(((VirtioFs) device).isWrittenBack()).isFalse();
        ok(RELEASE, node, handle);
        ((VirtioFs) device).state(); // waits for the worker
        // It is false while the host's changes are collected.
        Awaitility.await("the write-back").until(((VirtioFs) device)::isWrittenBack);
    }

    @Test
    void ownWritesAndWritesToClosedFiles_needNoRefresh() throws Exception {
        submit(WAITER, next());
        long handle = ok(OPEN, node, O_RDWR, 0).getLong();
        ok(WRITE, node, handle, 7L, 1, 0, 0L, O_APPEND, 0, new byte[1]);
        ok(WRITE, node, handle, 0L, 1, 0, 0L, 0, 0, new byte[1]);
        ok(FuseLayout.FALLOCATE, node, handle, 0L, 100L, 0, 0);
        int resize = FuseLayout.SET_SIZE | FuseLayout.SET_BY_HANDLE | FuseLayout.SET_MODIFIED;
        ok(FuseLayout.SETATTR, node, resize, 0, handle, 64L, new byte[64]);
        map(handle);
        ok(READ, node, handle, 0L, Twins.PAGE, 0);
        byte[] scattered = "a\0".repeat(32).getBytes(StandardCharsets.US_ASCII);
        ok(WRITE, node, handle, 0L, 64, FuseLayout.WRITE_CACHE, 0L, 0, 0, scattered);
        assertThat(admitsInput()).isTrue();
        ok(RELEASE, node, handle);
        ok(RELEASE, node, ok(OPEN, node, 0, 0).getLong());
        Files.writeString(shared.resolve("file"), "other");
        assertThat(admitsInput()).isTrue();
    }
}
