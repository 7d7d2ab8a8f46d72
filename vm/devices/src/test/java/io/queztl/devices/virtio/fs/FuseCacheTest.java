package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.ENOENT;
import static io.queztl.devices.share.Errno.ESTALE;
import static io.queztl.devices.virtio.fs.FuseLayout.*;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** What the guest may cache, and what ends that. */
class FuseCacheTest extends FuseFixture {
    private static final int NAME_NANOS = OUT_HEADER + 32, ATTRIBUTE_NANOS = OUT_HEADER + 36;

    @BeforeEach
    void becomeBusy() throws Exception {
        for (int i = 0; i < GuestCache.REQUESTS_BEFORE_LEASES; i++) {
            ok(STATFS, ROOT_ID);
        }
    }

    private boolean isLeased(String name) throws Exception {
        return ok(LOOKUP, ROOT_ID, name).getInt(ATTRIBUTE_NANOS) == Leases.NANOS;
    }

    private boolean keepsPages(String name) throws Exception {
        long node = lookUp(name);
        ByteBuffer opened = ok(OPEN, node, 0, 0);
        ok(RELEASE, node, opened.getLong());
        return opened.getInt() == KEEP_CACHE;
    }

    @Test
    void quietFolder_leasesNamesAttributesAndAbsence() throws Exception {
        assertThat(ok(LOOKUP, ROOT_ID, "file").getInt(NAME_NANOS)).isEqualTo(Leases.NANOS);
        assertThat(isLeased("file")).isTrue();
        ByteBuffer absent = ok(LOOKUP, ROOT_ID, "none");
        assertThat(absent.getLong()).isZero();
        assertThat(absent.getInt(NAME_NANOS)).isEqualTo(Leases.NANOS);
        assertThat(gate.isOpen()).isTrue();
    }

    @Test
    void changeByTheHost_holdsInputUntilLeasesExpire_andSuspendsThem() throws Exception {
        lookUp("file");
        Files.writeString(shared.resolve("file"), "other");
        assertThat(gate.isOpen()).isFalse();
        clock.advance(Leases.NANOS);
        assertThat(gate.isOpen()).isFalse();
        clock.advance(Leases.HOLD_NANOS);
        assertThat(gate.isOpen()).isTrue();
        assertThat(isLeased("file")).isFalse();
        assertThat(errno(LOOKUP, ROOT_ID, "none")).isEqualTo(ENOENT);
        clock.advance(Leases.SUSPENSION_NANOS);
        assertThat(isLeased("file")).isTrue();
    }

    @Test
    void pausedClock_holdsInputOnlyForALimitedTime() {
        gate.hold(Leases.HOLD_NANOS);
        gate.pass();
        assertThat(gate.isOpen()).isTrue();
    }

    @Test
    void ownChangesAndWritesToUnusedFiles_areNoConflict() throws Exception {
        ByteBuffer made = ok(CREATE, ROOT_ID, O_RDWR, 0644, 0L, "new");
        long handle = made.getLong(OUT_HEADER + ENTRY_OUT);
        ok(WRITE, made.getLong(OUT_HEADER), handle, 0L, 1, 0, 0L, 0L, new byte[1]);
        ok(RELEASE, made.getLong(OUT_HEADER), handle);
        ok(RENAME, ROOT_ID, (long) ROOT_ID, "new", "renamed");
        Files.writeString(shared.resolve("file"), "a log");
        assertThat(gate.isOpen()).isTrue();

        Files.writeString(shared.resolve("renamed"), "other");
        assertThat(gate.isOpen()).isFalse();
    }

    @Test
    void fileWithANameOutside_hasNoLeaseOnAttributes() throws Exception {
        Files.createLink(temporary.resolve("outside"), shared.resolve("file"));
        assertThat(isLeased("file")).isFalse();
    }

    @Test
    void openByAnOutdatedName_makesTheGuestLookItUpAgain() throws Exception {
        long node = lookUp("file");
        Files.move(shared.resolve("file"), shared.resolve("rotated"));
        assertThat(errno(OPEN, node, O_RDWR, 0)).isEqualTo(ESTALE);
    }

    @Test
    void trackedDirectoryThatLeavesTheFolder_isStale() throws Exception {
        Files.createDirectories(shared.resolve("a/b"));
        long inner = ok(LOOKUP, lookUp("a"), "b").getLong();
        Files.move(shared.resolve("a"), temporary.resolve("a"));
        assertThat(errno(LOOKUP, inner, "x")).isEqualTo(ESTALE);
        assertThat(errno(CREATE, inner, O_RDWR, 0644, 0L, "x")).isEqualTo(ESTALE);
    }

    private static int run(String... command) throws Exception {
        Process process = new ProcessBuilder(command).start();
        assertThat(process.waitFor(1, TimeUnit.MINUTES)).isTrue();
        return process.exitValue();
    }

    @Test
    void bindMountThatTheGuestHasRead_canBeUnmounted() throws Exception {
        Path other = Files.createDirectories(temporary.resolve("other/inner")).getParent();
        Files.createFile(temporary.resolve("other/file"));
        String below = Files.createDirectory(shared.resolve("below")).toString();
        assumeTrue(
                run("mount", "--bind", String.valueOf(other), below) == 0, "only root can mount");
        try {
            long directory = lookUp("below");
            ok(LOOKUP, directory, "inner");
            long file = ok(LOOKUP, directory, "file").getLong();
            ok(RELEASE, file, ok(OPEN, file, 0, 0).getLong());
            assertThat(run("umount", below)).isZero();
            assertThat(errno(GETATTR, file, 0, 0, 0L)).isEqualTo(ESTALE);
        } finally {
            run("umount", "--lazy", below);
        }
    }

    @Test
    void lock_endsLeasesOnFiles() throws Exception {
        assertThat(lock(open("file"), 1, F_WRLCK, 0, ALL)).isZero();
        assertThat(gate.isOpen()).isFalse();
        assertThat(isLeased("file")).isFalse();
    }

    @Test
    void openFileChangedWithItsTimeSetBack_isReadAgain() throws Exception {
        long handle = open("file");
        Path file = shared.resolve("file");
        FileTime time = Files.getLastModifiedTime(file);
        Files.setLastModifiedTime(Files.writeString(file, "CONTENT"), time);
        assertThat(gate.isOpen()).isFalse();
        clock.advance(Leases.SUSPENSION_NANOS);
        assertThat(isLeased("file")).isFalse();
        ByteBuffer beforeRead = ok(GETATTR, lookUp("file"), GETATTR_BY_HANDLE, 0, handle);
        assertThat(beforeRead.getInt(OUT_HEADER + 68)).isNotEqualTo(time.toInstant().getNano());
        assertThat(isLeased("file")).isTrue();
    }

    @Test
    void cachedPages_areKeptUntilAStoreThatChangesNoTime() throws Exception {
        try (FileChannel file =
                FileChannel.open(
                        shared.resolve("file"),
                        StandardOpenOption.READ,
                        StandardOpenOption.WRITE)) {
            ByteBuffer mapped = file.map(FileChannel.MapMode.READ_WRITE, 0, 2).put((byte) 'x');
            assertThat(keepsPages("file")).isFalse();
            assertThat(keepsPages("file")).isTrue();
            mapped.put((byte) 'y');
            assertThat(keepsPages("file")).isFalse();
        }
    }

    @Test
    void listing_looksRegularFilesUp() throws Exception {
        long handle = ok(OPENDIR, ROOT_ID, 0L).getLong();
        ok(READDIRPLUS, ROOT_ID, handle, 0L, 4096);
        assertThat(((VirtioFs) device).state().nodes())
                .extracting(VirtioFsState.Node::path)
                .containsExactly("file");
    }

    @Test
    void stateWithOneRequestQueueAndLeases_restoresOnMoreQueuesAndHoldsInput() throws Exception {
        lookUp("file");
        VirtioFs restored =
                closedLater(new VirtioFs("restored", memory, share(false, false), "tag", 4, gate));
        restored.restore(((VirtioFs) device).state());
        assertThat(restored.state().common().queues()).hasSize(5);
        assertThat(gate.isOpen()).isFalse();
    }
}
