package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.*;
import static io.queztl.devices.virtio.fs.FuseLayout.*;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.linux.FileLocks;
import io.queztl.linux.FileLocks.Kind;
import io.queztl.linux.FileLocks.Range;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.OpenFile;
import io.queztl.testkit.random.Seeds;
import java.nio.file.Files;
import java.util.Random;
import org.junit.jupiter.api.Test;

class FuseLocksTest extends FuseFixture {
    private static final Kind[] KINDS = {Kind.READ, Kind.WRITE, Kind.NONE};

    private OpenFile onHost(String name) {
        try (Entry entry = share(false, false).folder().find(name)) {
            return closedLater(entry.open(O_RDWR));
        }
    }

    /** The oracle is the host's kernel, with an open file of another file for each owner. */
    @Test
    void randomLocks_areGrantedAndSeenAsByTheKernel() throws Exception {
        Files.createFile(shared.resolve("oracle"));
        OpenFile[] owners = {onHost("oracle"), onHost("oracle"), onHost("oracle")};
        OpenFile[] observers = {onHost("file"), onHost("oracle")};
        long handle = open("file");
        Random random = new Random(Seeds.seed("FuseLocksTest.random"));
        for (int i = 0; i < 600; i++) {
            int owner = random.nextInt(owners.length);
            int type = Math.min(F_UNLCK, random.nextInt(4));
            long start = random.nextInt(12);
            long end = random.nextInt(8) == 0 ? ALL : start + random.nextInt(5);
            boolean granted = FileLocks.set(owners[owner], new Range(KINDS[type], start, end));
            assertThat(lock(handle, owner, type, start, end)).isEqualTo(granted ? 0 : EAGAIN);
            for (int at = 0; at < 18; at++) {
                Range probe = new Range(KINDS[i % 2], at, at);
                assertThat(FileLocks.conflict(observers[0], probe) == null)
                        .as("step %d, byte %d", i, at)
                        .isEqualTo(FileLocks.conflict(observers[1], probe) == null);
            }
        }
    }

    @Test
    void waiter_blocksNoOtherRequest_andGetsTheLockWhenTheHostReleasesIt() throws Exception {
        OpenFile host = onHost("file");
        assertThat(FileLocks.set(host, new Range(Kind.READ, 5, 5))).isTrue();
        long handle = open("file");
        waitForLock(handle, 1, 0, ALL);
        assertThat(read(handle)).isEqualTo("content");
        assertThat(ok(GETLK, 0, handle, 1L, 0L, ALL, F_WRLCK, 0, 0).getLong()).isEqualTo(5);
        host.close();
        assertThat(awaitWaiter()).isZero();
    }

    @Test
    void waiterWithASignal_getsEintr() throws Exception {
        long handle = open("file");
        assertThat(lock(handle, 1, F_WRLCK, 0, ALL)).isZero();
        waitForLock(handle, 2, 0, ALL);
        memory.write(WAITER - 8, new byte[] {0x29, 1, 0, 0, 0, 0, 0, 0});
        assertThat(awaitWaiter()).isEqualTo(EINTR);
    }

    @Test
    void ownersThatWaitForEachOther_getEdeadlk() throws Exception {
        long handle = open("file");
        assertThat(lock(handle, 1, F_WRLCK, 1, 1)).isZero();
        assertThat(lock(handle, 2, F_WRLCK, 2, 2)).isZero();
        waitForLock(handle, 1, 2, 2);
        assertThat(errno(SETLKW, 0, handle, 2L, 1L, 1L, F_WRLCK, 0, 0)).isEqualTo(EDEADLK);
    }

    @Test
    void sharedMemoryFile_isOneVmsAtATime() throws Exception {
        Files.createFile(shared.resolve("db-shm"));
        OpenFile host = onHost("db-shm");
        long handle = open("db-shm");
        assertThat(lock(handle, 1, F_RDLCK, 128, 128)).isZero();
        assertThat(lock(handle, 2, F_RDLCK, 128, 128)).isZero();
        assertThat(FileLocks.set(host, new Range(Kind.READ, 128, 128))).isFalse();
        ok(RELEASE, 0, handle);
        assertThat(FileLocks.set(host, new Range(Kind.READ, 128, 128))).isTrue();
        assertThat(lock(open("db-shm"), 1, F_RDLCK, 128, 128)).isEqualTo(EAGAIN);
        assertThat(warnings).singleElement().asString().contains("'db-shm'");
    }

    @Test
    void restore_takesLocksAgain_orMakesTheFileStale() throws Exception {
        OpenFile host = onHost("file");
        long handle = open("file");
        ok(SETLK, 0, handle, 1L, 0L, ALL, F_WRLCK, 0, LOCK_FLOCK);
        assertThat(lock(handle, 1, F_WRLCK, 3, 4)).isZero();
        VirtioFs fs = (VirtioFs) device;
        VirtioFsState saved = fs.state();
        fs.restore(saved);
        assertThat(fs.state()).isEqualTo(saved);
        assertThat(FileLocks.flock(host, Kind.READ)).isFalse();

        VirtioFs fork =
                closedLater(new VirtioFs("fork", memory, share(false, false), "tag", 1, gate));
        fork.restore(saved);
        assertThat(fork.state().files()).allMatch(file -> file.node() == 0);
        assertThat(warnings).singleElement().asString().contains("'file'");
    }

    @Test
    void readAfterALock_seesAnotherTime_statTheTrueOne() throws Exception {
        long node = lookUp("file");
        long handle = open("file");
        int nanos = OUT_HEADER + 16 + 52;
        int before = ok(GETATTR, node, GETATTR_BY_HANDLE, 0, handle).getInt(nanos);
        assertThat(lock(handle, 1, F_RDLCK, 0, ALL)).isZero();
        assertThat(ok(GETATTR, node, GETATTR_BY_HANDLE, 0, handle).getInt(nanos))
                .isNotEqualTo(before);
        assertThat(ok(GETATTR, node, 0, 0, 0L).getInt(nanos))
                .isEqualTo(Files.getLastModifiedTime(shared.resolve("file")).toInstant().getNano());
    }
}
