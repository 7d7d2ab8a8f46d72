package io.queztl.devices.virtio.fs9p;

import static io.queztl.devices.share.Errno.*;
import static io.queztl.devices.virtio.fs9p.NinePLayout.*;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.share.Share;
import io.queztl.limits.SecondCase;
import io.queztl.linux.HostFolder;
import io.queztl.testkit.random.Seeds;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What a guest cannot do, whatever it says: leave the folder, or harm what it must not. */
class NinePConfinementTest extends NinePFixture {
    @Test
    void wayOut_byLinkOrDots_thereIsNone() throws Exception {
        attach();
        ByteBuffer b = ok(walk(0, 1, "way-out", "secret"));
        assertThat(b.getShort()).isEqualTo((short) 1);
        go(1, "way-out");
        assertThat(fails(client.begin(T_OPEN).u32(1).u32(0))).isEqualTo(EINVAL);
        assertThat(fails(walk(1, 2, "secret"))).isEqualTo(ENOTDIR);
        ByteBuffer link = ok(client.begin(T_READLINK).u32(1));
        assertThat(link.remaining()).isEqualTo(2 + outside.toString().length());
        assertThat(fails(change(1, SET_MODE, 0777, 0, 0))).isEqualTo(EINVAL);
        assertThat(fails(client.begin(T_CREATE).u32(1).text("x").u32(1).u32(0644).u32(0)))
                .isEqualTo(ENOTDIR);
        // Above the root is the root.
        go(2, "..", "..", "sub", "..", "hello");
        for (String name : List.of("../outside", "sub/deep", ".", "", "a\0b", "/etc")) {
            assertThat(fails(walk(0, 3, name))).as(name).isEqualTo(EINVAL);
            assertThat(fails(client.begin(T_MKDIR).u32(0).text(name).u32(0777).u32(0)))
                    .as(name)
                    .isEqualTo(EINVAL);
        }
        assertThat(
                        fails(
                                client.begin(T_RENAMEAT)
                                        .u32(0)
                                        .text("hello")
                                        .u32(0)
                                        .text("../outside/hello")))
                .isEqualTo(EINVAL);
        assertThat(fails(client.begin(T_UNLINKAT).u32(0).text("..").u32(REMOVE_DIRECTORY)))
                .isEqualTo(EINVAL);
        assertOutsideIsWhole();
    }

    @Test
    void readOnlyShare_isNotChanged() throws Exception {
        replaceDevice(HostFolder.open(bytes(shared)), true);
        attach();
        go(1, "hello");
        assertThat(fails(client.begin(T_OPEN).u32(1).u32(1))).isEqualTo(EROFS);
        assertThat(fails(client.begin(T_OPEN).u32(1).u32(O_TRUNC))).isEqualTo(EROFS);
        open(1, 0);
        assertThat(fails(client.begin(T_WRITE).u32(1).u64(0).u32(1).u8(1))).isEqualTo(EROFS);
        assertThat(fails(client.begin(T_CREATE).u32(0).text("x").u32(0).u32(0644).u32(0)))
                .isEqualTo(EROFS);
        assertThat(fails(client.begin(T_MKDIR).u32(0).text("x").u32(0).u32(0))).isEqualTo(EROFS);
        assertThat(fails(client.begin(T_SYMLINK).u32(0).text("x").text("y").u32(0)))
                .isEqualTo(EROFS);
        assertThat(fails(client.begin(T_LINK).u32(0).u32(1).text("x"))).isEqualTo(EROFS);
        assertThat(fails(client.begin(T_UNLINKAT).u32(0).text("hello").u32(0))).isEqualTo(EROFS);
        assertThat(fails(client.begin(T_RENAMEAT).u32(0).text("hello").u32(0).text("x")))
                .isEqualTo(EROFS);
        assertThat(read(1)).isEqualTo("hello, guest");
        assertThat(fails(client.begin(T_REMOVE).u32(1))).isEqualTo(EROFS);
        assertThat(shared.resolve("hello")).exists();
    }

    @Test
    void fidsAndOpenFiles_areLimited() throws Exception {
        attach();
        int opened = 0;
        for (int i = 1; i <= Share.MAX_OPEN + 1; i++) {
            go(i, "hello");
            ByteBuffer b = send(client.begin(T_OPEN).u32(i).u32(0).end());
            if (b.get() == R_ERROR) {
                assertThat(b.getInt(HEADER)).isEqualTo(EMFILE);
                break;
            }
            opened++;
        }
        assertThat(opened).isEqualTo(Share.MAX_OPEN);
        send(NinePClient.version());
        assertThat(fails(walk(0, 1, "hello"))).isEqualTo(EBADF);
    }

    /**
     * Somebody exchanges a directory for a link to the outside, again and again, while the guest
     * goes through it: what is outside is never read, written or removed.
     */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @SecondCase
    void racingRenames_neverLetOut(boolean byName) throws Exception {
        if (byName) {
            replaceDevice(HostFolder.openByName(bytes(shared)), false);
        }
        Files.createDirectories(shared.resolve("real"));
        Files.writeString(shared.resolve("real/secret"), "inside");
        Files.createSymbolicLink(shared.resolve("link"), outside);
        AtomicBoolean stop = new AtomicBoolean();
        Thread racer = Thread.ofPlatform().start(() -> race(stop));
        int inside = 0;
        int refused = 0;
        try {
            attach();
            int rounds = Seeds.all() ? 100_000 : 3_000;
            for (int i = 0; i < rounds; i++) {
                ByteBuffer b = send(walk(0, 1, "swap", "secret").end());
                if (b.get() == R_ERROR || b.getShort(HEADER) < 2) {
                    refused++;
                    continue;
                }
                // By now the path of the fid may lead somewhere else.
                b = send(client.begin(T_OPEN).u32(1).u32(2).end());
                if (b.get() != R_ERROR) {
                    assertThat(read(1)).startsWith("inside");
                    byte[] data = "inside".getBytes(StandardCharsets.US_ASCII);
                    ok(client.begin(T_WRITE).u32(1).u64(0).u32(data.length).raw(data));
                    inside++;
                }
                clunk(1);
                b = send(walk(0, 2, "swap").end());
                if (b.get() != R_ERROR) {
                    b =
                            send(
                                    client.begin(T_CREATE)
                                            .u32(2)
                                            .text("new" + i % 8)
                                            .u32(1)
                                            .u32(0644)
                                            .u32(0)
                                            .end());
                    clunk(2);
                    b = send(walk(0, 2, "swap").end());
                    if (b.get() != R_ERROR) {
                        b = send(client.begin(T_UNLINKAT).u32(2).text("new" + i % 8).u32(0).end());
                        clunk(2);
                    }
                }
            }
        } finally {
            stop.set(true);
            racer.join();
        }
        assertThat(inside).isPositive();
        assertThat(refused).isPositive();
        assertOutsideIsWhole();
    }

    private void race(AtomicBoolean stop) {
        Path swap = shared.resolve("swap");
        try {
            while (!stop.get()) {
                Files.move(shared.resolve("real"), swap);
                Thread.onSpinWait();
                Files.move(swap, shared.resolve("real"));
                Files.move(shared.resolve("link"), swap, StandardCopyOption.ATOMIC_MOVE);
                Thread.onSpinWait();
                Files.move(swap, shared.resolve("link"), StandardCopyOption.ATOMIC_MOVE);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** A client that says anything: the host stays whole, and the server goes on. */
    @Test
    @Timeout(3600)
    void hostileClient_neverHarmsTheHost() throws Exception {
        Random random = new Random(Seeds.seed("NinePConfinementTest.hostileClient"));
        HostileNineP hostile = new HostileNineP();
        Path fixed = Files.createDirectories(temporary.resolve("above"));
        Files.setPosixFilePermissions(fixed, PosixFilePermissions.fromString("rwx------"));
        attach();
        int cases = Seeds.all() ? 1_000_000 : 10_000;
        for (int i = 0; i < cases; i++) {
            if (i % 500 == 0) {
                attachAgain();
            }
            ByteBuffer b = send(hostile.message(random));
            int type = b.get() & 0xff;
            assertThat(type).isOdd();
        }
        attachAgain();
        assertOutsideIsWhole();
        try (var files = Files.list(temporary)) {
            assertThat(files).hasSize(3);
        }
        try (var files = Files.walk(shared)) {
            files.forEach(f -> {
                try {
                    Object mode = Files.getAttribute(f, "unix:mode", LinkOption.NOFOLLOW_LINKS);
                    assertThat((Integer) mode & 06000).as(f.toString()).isZero();
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            });
        } finally {
            // What it has forbidden must not stay when the test's folder is removed.
            Process chmod = new ProcessBuilder("chmod", "-R", "u+rwx", shared.toString()).start();
            assertThat(chmod.waitFor()).isNotNegative();
        }
    }

    /** What is in the shared folder and of its own, but for one file, and that file's type. */
    private List<String> around(String file) throws IOException {
        List<String> all = new ArrayList<>();
        try (var files = Files.list(shared)) {
            for (Path each : files.sorted().toList()) {
                boolean regular = Files.isRegularFile(each, LinkOption.NOFOLLOW_LINKS);
                all.add(each + " " + regular);
                if (!each.endsWith(file)) {
                    all.add(Files.readAttributes(each, "unix:*", LinkOption.NOFOLLOW_LINKS) + "");
                }
            }
        }
        return all;
    }

    @Test
    void folderOfOneFile_hasNothingElse() throws Exception {
        Files.writeString(shared.resolve("n1"), "mine");
        Path link = Files.createSymbolicLink(outside.resolve("link"), shared.resolve("n1"));
        replaceDevice(HostFolder.ofFile(bytes(link)), false);
        List<String> before = around("n1");
        attach();
        go(1);
        open(1, 0);
        assertThat(list(1)).containsExactly("n1");
        for (String other : List.of("hello", "sub", "way-out")) {
            assertThat(fails(walk(0, 2, other))).isEqualTo(ENOENT);
            assertThat(ok(walk(0, 2, "..", other)).getShort()).as("names").isEqualTo((short) 1);
        }
        go(2, "n1");
        open(2, 2);
        assertThat(read(2)).isEqualTo("mine");
        ok(client.begin(T_WRITE).u32(2).u64(0).u32(2).raw(new byte[] {'w', 'i'}));
        assertThat(shared.resolve("n1")).hasContent("wine");
        Random random = new Random(Seeds.seed("NinePConfinementTest.folderOfOneFile"));
        HostileNineP hostile = new HostileNineP();
        for (int i = 0; i < 5_000; i++) {
            if (i % 100 == 0) {
                attachAgain();
            }
            send(hostile.message(random));
        }
        assertThat(around("n1")).isEqualTo(before);
        // The host may make something else of it, which is no way in.
        Files.delete(shared.resolve("n1"));
        Files.createSymbolicLink(shared.resolve("n1"), outside);
        attachAgain();
        assertThat(fails(walk(0, 2, "n1"))).isEqualTo(ENOENT);
    }

    private void assertOutsideIsWhole() throws IOException {
        assertThat(outside.resolve("secret")).isRegularFile().hasContent(SECRET);
        try (var files = Files.list(outside)) {
            assertThat(files).hasSize(1);
        }
    }
}
