package io.queztl.images.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.images.disk.CephException.Kind;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.TestCeph;
import io.queztl.testkit.random.Seeds;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDate;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** RBD images and their administration, against a real Ceph. */
@LongTest
class CephTest {
    private static final int SIZE = 12 << 20;

    @TempDir static Path folder;
    private static TestCeph server;
    private static Ceph ceph;

    @BeforeAll
    static void start() throws Exception {
        server = TestCeph.start(folder.resolve("ceph"));
        ceph = new Ceph(server.environment());
    }

    @AfterAll
    static void stop() {
        if (server != null) {
            server.close();
        }
    }

    private static RbdName name(String image) {
        return RbdName.parse("rbd:" + TestCeph.POOL + "/" + image);
    }

    private static RbdName created(String image) throws IOException {
        ceph.create(name(image), SIZE);
        return name(image);
    }

    private static Ceph with(String variable, String value) {
        Map<String, String> environment = new HashMap<>(server.environment());
        environment.put(variable, value);
        return new Ceph(environment);
    }

    private static byte[] read(DiskImage image, long offset, int length) throws IOException {
        byte[] bytes = new byte[length];
        image.read(offset, MemorySegment.ofArray(bytes));
        return bytes;
    }

    private static void put(DiskImage image, int value) throws IOException {
        image.write(0, MemorySegment.ofArray(new byte[] {(byte) value}));
    }

    private static int first(RbdName name) throws IOException {
        try (DiskImage image = ceph.open(name, true)) {
            return read(image, 0, 1)[0];
        }
    }

    private static void fails(Kind kind, String message, ThrowingCallable call) {
        assertThatThrownBy(call)
                .hasMessageContaining(message)
                .isInstanceOfSatisfying(
                        CephException.class, e -> assertThat(e.kind()).isEqualTo(kind));
    }

    @Test
    void randomRequests_matchAModelAndCephsOwnTool() throws Exception {
        RbdName name = created("random");
        Random random = new Random(Seeds.seed("CephTest"));
        byte[] model = new byte[SIZE];
        MemorySegment memory = Arena.ofAuto().allocate(SIZE);
        try (DiskImage image =
                RbdImage.forVm(name, server.environment(), false, new Watcher(), null)) {
            for (int i = 0; i < 300; i++) {
                int length = random.nextInt(i % 30 == 0 ? 9 << 20 : 200_000);
                int at = random.nextInt(SIZE - length);
                int half = length / 2;
                ScatterList pieces = new ScatterList(memory);
                pieces.add(SIZE - half, half);
                pieces.add(0, length - half);
                byte[] data = new byte[length];
                switch (random.nextInt(5)) {
                    case 0, 1 -> {
                        random.nextBytes(data);
                        pieces.copyFrom(MemorySegment.ofArray(data), 0);
                        image.write(at, pieces);
                    }
                    case 2 -> image.writeZeroes(at, length, random.nextBoolean());
                    case 3 -> {
                        image.discard(at, length);
                        data = read(image, at, length);
                        for (int k = 0; k < length; k++) {
                            if (data[k] != 0 && data[k] != model[at + k]) {
                                throw new AssertionError("a discard has changed byte " + (at + k));
                            }
                        }
                    }
                    default -> {
                        image.read(at, pieces);
                        pieces.copyTo(MemorySegment.ofArray(data), 0);
                        assertThat(Arrays.mismatch(data, 0, length, model, at, at + length))
                                .isEqualTo(-1);
                    }
                }
                System.arraycopy(data, 0, model, at, length);
            }
            image.flush();
            assertThatThrownBy(() -> read(image, SIZE - 1, 2)).hasMessageContaining("outside");
        }
        Path export = folder.resolve("export");
        server.run("rbd", "export", name.path(), export.toString());
        assertThat(Arrays.mismatch(Files.readAllBytes(export), model)).isEqualTo(-1);
    }

    @Test
    void snapshotsAndClones_keepTheirContent() throws Exception {
        RbdName name = created("parent");
        RbdName snapshot = name.withSnapshot("one");
        RbdName child = name("child");
        try (DiskImage image = ceph.open(name, false)) {
            put(image, 1);
            ceph.snapshot(snapshot);
            ceph.setMetadata(name, "colour", "grün");
            put(image, 2);
            image.resize(2L * SIZE);
            assertThat(read(image, SIZE, 4096)).containsOnly(0);
            fails(Kind.IN_USE, "in use by process", () -> ceph.rollBack(snapshot, _ -> {}));
            fails(Kind.IN_USE, "in use by process", () -> ceph.remove(name, true, _ -> {}));
        }
        fails(Kind.EXISTS, "taken", () -> ceph.snapshot(snapshot));
        fails(Kind.OTHER, "cannot be written", () -> ceph.open(snapshot, false));
        assertThat(ceph.metadata(name, "colour")).isEqualTo("grün");
        assertThat(ceph.metadata(name, "other")).isNull();
        assertThat(ceph.describe(name))
                .isEqualTo(new Ceph.Description(2L * SIZE, null, null, Map.of("one", (long) SIZE)));
        ceph.clone(snapshot, child);
        assertThat(ceph.describe(child).parent()).isEqualTo(snapshot.path());
        assertThat(List.of(first(name), first(snapshot), first(child))).containsExactly(2, 1, 1);

        ceph.rollBack(snapshot, _ -> {});
        assertThat(first(name)).isEqualTo(1);
        assertThat(ceph.describe(name).size()).isEqualTo(SIZE);

        fails(Kind.IN_USE, "has snapshots", () -> ceph.remove(name, false, _ -> {}));
        ceph.remove(name, true, _ -> {});
        assertThat(ceph.list(name)).contains("child").doesNotContain("parent");
        assertThat(first(child)).isEqualTo(1);
        ceph.flatten(child, _ -> {});
        assertThat(ceph.describe(child).parent()).isNull();
        assertThat(first(child)).isEqualTo(1);
        assertThat(server.run("rbd", "trash", "ls", "--all", TestCeph.POOL)).isEmpty();
        fails(Kind.NOT_FOUND, "does not exist", () -> ceph.remove(name, true, _ -> {}));
    }

    @Test
    void import_appearsWholeWithItsSnapshot() throws Exception {
        Path file = folder.resolve("source.raw");
        Images.createRaw(file, SIZE + 512);
        byte[] data = new byte[5 << 20];
        new Random(Seeds.seed("CephTest")).nextBytes(data);
        RbdName name = name("imported");
        try (DiskImage source = Images.open(file, ImageFormat.RAW, ImageOptions.WRITABLE)) {
            source.write(SIZE + 512 - data.length, MemorySegment.ofArray(data));
            ceph.importFrom(source, name, "base", _ -> {});
            fails(Kind.EXISTS, "taken", () -> ceph.importFrom(source, name, null, _ -> {}));
        }
        try (DiskImage copy = ceph.open(name.withSnapshot("base"), true)) {
            assertThat(Arrays.mismatch(read(copy, 0, SIZE + 512), Files.readAllBytes(file)))
                    .isEqualTo(-1);
        }
        assertThat(ceph.list(name)).noneMatch(image -> image.startsWith("queztl-partial-"));
    }

    @Test
    void brokenLock_fencesTheWriter() throws Exception {
        RbdName name = created("fenced");
        Watcher watcher = new Watcher();
        try (DiskImage old = RbdImage.forVm(name, server.environment(), false, watcher, null)) {
            put(old, 1);
            fails(
                    Kind.IN_USE,
                    "in use by process " + ProcessHandle.current().pid(),
                    () -> ceph.open(name, false));
            assertThatThrownBy(() ->
                    server.run("rbd", "bench", "--io-type=write", "--io-total=4K", name.path()));
            put(old, 2);

            Ceph.Holder holder = Objects.requireNonNull(ceph.describe(name).holder());
            assertThat(holder.ended()).isFalse();
            ceph.breakLock(name, holder);
            String expiry =
                    server.run("ceph", "osd", "blocklist", "ls")
                            .replaceFirst(
                                    "(?s).*" + Pattern.quote(holder.address()) + " (.{10}).*",
                                    "$1");
            assertThat(LocalDate.parse(expiry)).isAfter(LocalDate.now().plusDays(300));
            try (DiskImage next = ceph.open(name, false)) {
                ceph.breakLock(name, holder);
                put(next, 3);
                fails(Kind.FENCED, "was broken", () -> put(old, 4));
                fails(Kind.FENCED, "was broken", old::flush);
                assertThat(read(next, 0, 1)).containsExactly(3);
            }
        }
        assertThat(watcher.lost).singleElement().asString().contains(name.path());
    }

    @Test
    void holderElsewhere_refusesByItself() throws Exception {
        RbdName name = created("elsewhere");
        try (DiskImage first = ceph.open(name, false)) {
            String address = Objects.requireNonNull(ceph.describe(name).holder()).address();
            try (CephSession session = new CephSession(name, server.environment())) {
                String note = new LockHolder(address, "far", "other", 7, 1).note();
                session.run(
                        "change",
                        () -> session.open(name, false).setAttribute("queztl.holder", note));
            }
            fails(Kind.IN_USE, "in use by process 7 on far", () -> ceph.open(name, false));
            put(first, 1);
        }
    }

    @Test
    void lock_isHandedOverAndTakenBack() throws Exception {
        RbdName name = created("moved");
        try (MigratableImage source =
                        RbdImage.forVm(name, server.environment(), false, new Watcher(), null);
                MigratableImage target =
                        RbdImage.forVm(
                                name,
                                server.environment(),
                                false,
                                new Watcher(),
                                MigratableImage.Geometry.of(source))) {
            fails(Kind.IN_USE, "in use", target::attach);
            List<MigratableImage> sides = List.of(source, target);
            for (int i = 0; i < 4; i++) {
                MigratableImage from = sides.get(i % 2);
                MigratableImage to = sides.get(1 - i % 2);
                // A new object each time, which the other side's object map must learn of.
                from.write(
                        (long) i % 3 * (4 << 20),
                        MemorySegment.ofArray(new byte[] {(byte) (i + 1)}));
                from.detach();
                to.attach();
                assertThat(read(to, (long) i % 3 * (4 << 20), 1)).containsExactly(i + 1);
                fails(Kind.IN_USE, "in use", from::attach);
            }
        }
    }

    @Test
    void imageWithoutExclusiveLock_isOnlyRead() throws Exception {
        server.run("rbd", "create", "--size=1", "--image-feature=layering", name("plain").path());
        fails(
                Kind.OTHER,
                "rbd feature enable vms/plain exclusive-lock",
                () -> ceph.open(name("plain"), false));
        assertThat(first(name("plain"))).isZero();
    }

    @Test
    void wrongSettings_areNamed() throws Exception {
        RbdName name = name("missing");
        fails(
                Kind.NOT_FOUND,
                "cannot open rbd:vms/missing: it does not exist",
                () -> ceph.open(name, false));
        fails(Kind.OTHER, "no pool 'other'", () -> ceph.exists(RbdName.parse("rbd:other/a")));
        fails(
                Kind.OTHER,
                "it does not exist",
                () -> with("CEPH_CONF", folder + "/none").exists(name));
        fails(
                Kind.OTHER,
                "client.nobody.keyring",
                () -> with("CEPH_ARGS", "--id nobody").exists(name));
        Path keyring =
                Files.writeString(
                        folder.resolve("wrong"),
                        "[client.queztl]\nkey = " + TestCeph.newKey() + "\n");
        fails(
                Kind.OTHER,
                "refused the key of client.queztl",
                () -> with("CEPH_KEYRING", keyring.toString()).exists(name));
        Files.writeString(
                keyring, "[client.queztl]\nkey = AgAAAAAAAAAAACAA" + "A".repeat(43) + "=\n");
        fails(
                Kind.OTHER,
                "type aes256k",
                () -> with("CEPH_KEYRING", keyring.toString()).exists(name));
        assertThat(new Ceph(Map.of()).exists(RbdName.parse(server.location("missing")))).isFalse();
    }

    @Test
    void silentCeph_failsInTimeAndForGood() throws Exception {
        RbdName name = created("silent");
        Ceph impatient = with(CephSettings.TIMEOUT, "4");
        try (DiskImage image = impatient.open(name, false)) {
            server.stopOsd();
            try {
                fails(Kind.UNREACHABLE, "has not answered for 4 s", () -> put(image, 1));
                fails(
                        Kind.UNREACHABLE,
                        "has not answered for 4 s",
                        () -> impatient.remove(name, true, _ -> {}));
            } finally {
                server.continueOsd();
            }
            fails(Kind.UNREACHABLE, "has not answered", () -> put(image, 2));
        }
        server.stopMonitor();
        try {
            fails(Kind.UNREACHABLE, "no monitor of Ceph answers", () -> impatient.exists(name));
        } finally {
            server.continueMonitor();
        }
        assertThat(ceph.exists(name)).as("a removal that was given up").isTrue();
    }

    @Test
    void fullPool_refusesWritesUntilThereIsRoom() throws Exception {
        RbdName name = created("full");
        try (DiskImage image = ceph.open(name, false)) {
            put(image, 1);
            MemorySegment more = MemorySegment.ofArray(new byte[] {7});
            server.setFull(true);
            try {
                assertThatThrownBy(() -> image.write(SIZE - 1, more))
                        .isInstanceOf(NoRoomException.class)
                        .hasMessageContaining("the Ceph pool 'vms' is full");
                assertThat(read(image, 0, 1)).containsExactly(1);
            } finally {
                server.setFull(false);
            }
            image.write(SIZE - 1, more);
            assertThat(read(image, SIZE - 1, 1)).containsExactly(7);
        }
    }

    /** Waits for ever, and records lost locks. */
    private static final class Watcher implements ImageWatcher {
        final List<String> lost = new CopyOnWriteArrayList<>();

        @Override
        public boolean awaitRoom(NoRoomException e) {
            LockSupport.parkNanos(100_000_000);
            return true;
        }

        @Override
        public void roomAwaited() {}

        @Override
        public void failed(IOException e) {}

        @Override
        public void deleted(String message) {}

        @Override
        public void lost(String message) {
            lost.add(message);
        }
    }
}
