package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.ESTALE;
import static io.queztl.devices.virtio.fs.FuseLayout.LINK;
import static io.queztl.devices.virtio.fs.FuseLayout.LOOKUP;
import static io.queztl.devices.virtio.fs.FuseLayout.MKDIR;
import static io.queztl.devices.virtio.fs.FuseLayout.OPEN;
import static io.queztl.devices.virtio.fs.FuseLayout.READ;
import static io.queztl.devices.virtio.fs.FuseLayout.RENAME;
import static io.queztl.devices.virtio.fs.FuseLayout.ROOT_ID;
import static io.queztl.devices.virtio.fs.FuseLayout.UNLINK;
import static io.queztl.devices.virtio.fs.FuseLayout.WRITE;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.share.DefaultOwner;
import io.queztl.devices.share.Share;
import io.queztl.linux.HostFolder;
import io.queztl.testkit.random.Seeds;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** A node is a file, whatever happens to its names. */
class FuseIdentityTest extends FuseFixture {
    private long mkdir(long parent, String name) throws Exception {
        return ok(MKDIR, parent, 0755, 0, name).getLong();
    }

    private VirtioFsState state() {
        return ((VirtioFs) device).state();
    }

    private void restore(VirtioFsState state) {
        ((VirtioFs) device).restore(state);
    }

    /** Restores the files of an earlier state, and keeps the queues as they are. */
    private void restoreFiles(VirtioFsState s) {
        restore(
                new VirtioFsState(
                        state().common(),
                        false,
                        s.nodes(),
                        s.files(),
                        s.locks(),
                        s.waiting(),
                        s.folder(),
                        s.deleted(),
                        s.leased(),
                        s.flags(),
                        null,
                        null,
                        null,
                        null));
    }

    @Test
    void directory_isFollowed_whenTheHostMovesItAndReusesItsName() throws Exception {
        long job = mkdir(ROOT_ID, "job");
        Files.writeString(shared.resolve("job/data"), "old");
        Path done = Files.createDirectories(shared.resolve("archive/2")).resolve("done");
        Files.move(shared.resolve("job"), done);
        Files.writeString(Files.createDirectory(shared.resolve("job")).resolve("data"), "new");
        assertThat(lookUp("job")).isNotEqualTo(job);
        ok(UNLINK, job, "data");
        assertThat(done).isEmptyDirectory();
        assertThat(shared.resolve("job/data")).hasContent("new");
    }

    @Test
    void directoryWithoutAPin_isFoundInItsParent_orIsStale() throws Exception {
        long renamed = mkdir(ROOT_ID, "a");
        long moved = mkdir(ROOT_ID, "b");
        restore(state());
        Files.move(shared.resolve("a"), shared.resolve("a.done"));
        Files.move(shared.resolve("b"), shared.resolve("a.done/b"));
        Files.createDirectory(shared.resolve("a"));
        Files.createDirectory(shared.resolve("b"));
        assertThat(errno(MKDIR, moved, 0755, 0, "made")).isEqualTo(ESTALE);
        assertThat(lookUp("a")).isNotEqualTo(renamed);
        assertThat(ok(LOOKUP, renamed, "b").getLong()).isEqualTo(moved);
        mkdir(moved, "made");
        assertThat(shared.resolve("a.done/b/made")).isDirectory();
    }

    @Test
    void hardLinks_shareANode_whichOutlivesTheFirstName() throws Exception {
        long node = lookUp("file");
        assertThat(ok(LINK, ROOT_ID, node, "second").getLong()).isEqualTo(node);
        Files.createLink(shared.resolve("third"), shared.resolve("file"));
        ok(UNLINK, ROOT_ID, "file");
        assertThat(lookUp("third")).isEqualTo(node);
        assertThat(read(ok(OPEN, node, 0, 0).getLong())).isEqualTo("content");
    }

    @Test
    void fileThatIsReplacedAfterItsLookup_stillOpens() throws Exception {
        long node = lookUp("file");
        Files.move(
                Files.writeString(shared.resolve("next"), "new"),
                shared.resolve("file"),
                StandardCopyOption.REPLACE_EXISTING);
        assertThat(read(ok(OPEN, node, 0, 0).getLong())).isEqualTo("content");
    }

    @Test
    void restore_followsARotatedFile_andNeverOpensItsSuccessor() throws Exception {
        long handle = open("file");
        VirtioFsState saved = state();
        Files.move(shared.resolve("file"), shared.resolve("file.1"));
        Files.writeString(shared.resolve("file"), "another");
        restoreFiles(saved);
        assertThat(read(handle)).isEqualTo("content");
        Files.delete(shared.resolve("file.1"));
        restoreFiles(saved);
        assertThat(errno(READ, 0, handle, 0L, 100)).isEqualTo(ESTALE);
    }

    @Test
    void singleFile_isItsSuccessorAfterARestore_butNotForAnOpenHandle() throws Exception {
        HostFolder one =
                closedLater(
                        HostFolder.ofFile(
                                shared.resolve("file")
                                        .toString()
                                        .getBytes(StandardCharsets.UTF_8)));
        replaceDevice(
                closedLater(
                        new Share(
                                one, false, new DefaultOwner(0, 0, false), false, warnings::add)));
        long node = lookUp("file");
        long handle = open("file");
        VirtioFsState saved = state();
        Files.move(
                Files.writeString(shared.resolve("next"), "another"),
                shared.resolve("file"),
                StandardCopyOption.REPLACE_EXISTING);
        restore(saved);
        assertThat(errno(READ, 0, handle, 0L, 100)).isEqualTo(ESTALE);
        assertThat(read(ok(OPEN, node, 0, 0).getLong())).isEqualTo("another");
    }

    @Test
    void restoreInACopyOfTheFolder_goesByPathAndLength() throws Exception {
        Files.writeString(shared.resolve("changed"), "short");
        long same = open("file");
        long changed = open("changed");
        VirtioFsState saved = state();
        shared = Files.createDirectory(temporary.resolve("copy"));
        Files.writeString(shared.resolve("file"), "content");
        Files.writeString(shared.resolve("changed"), "much longer");
        replaceDevice(share(false, false));
        restoreFiles(saved);
        assertThat(read(same)).isEqualTo("content");
        assertThat(errno(READ, 0, changed, 0L, 100)).isEqualTo(ESTALE);
    }

    @Test
    void hardLinksInACopyOfTheFolder_shareANode() throws Exception {
        lookUp("file");
        VirtioFsState saved = state();
        shared = Files.createDirectory(temporary.resolve("copy"));
        Files.createLink(shared.resolve("link"), Files.createFile(shared.resolve("file")));
        replaceDevice(share(false, false));
        restoreFiles(saved);
        assertThat(lookUp("link")).isEqualTo(lookUp("file"));
    }

    @Test
    void deletedOpenFile_isPartOfTheState_alsoInAReadOnlyShare() throws Exception {
        long reader = ok(OPEN, lookUp("file"), 0, 0).getLong();
        long writer = open("file");
        ok(UNLINK, ROOT_ID, "file");
        VirtioFsState saved = state();
        restore(saved);
        ok(WRITE, 0, writer, 0L, 1, 0, 0L, 0L, "C");
        assertThat(read(reader)).isEqualTo("Content");
        assertThat(shared).isEmptyDirectory();
        replaceDevice(share(true, false));
        restoreFiles(saved);
        assertThat(read(reader)).isEqualTo("content");
    }

    @Test
    void largeDeletedFile_isAnObstacleToMigration_andAWarningForSnapshots() throws Exception {
        try (RandomAccessFile file = new RandomAccessFile(shared.resolve("file").toFile(), "rw")) {
            file.setLength(DeletedFiles.MAX_BYTES + 1L);
        }
        open("file");
        assertThat(((VirtioFs) device).migrationObstacle(true)).isNull();
        ok(UNLINK, ROOT_ID, "file");
        assertThat(((VirtioFs) device).migrationObstacle(true)).contains("64 MiB", "'file'");
        assertThat(state().deleted()).isEmpty();
        assertThat(warnings).singleElement().asString().contains("'file'", "stale");
    }

    /** A directory of the model: each has a file with its number, by which the test finds it. */
    private Path pathOf(int number) throws Exception {
        try (Stream<Path> all = Files.walk(shared)) {
            return all.filter(path -> path.endsWith("id" + number))
                    .findFirst()
                    .orElseThrow()
                    .resolve("..")
                    .normalize();
        }
    }

    @Test
    void randomRenamesByHostAndGuest_neverSeparateANodeFromItsDirectory() throws Exception {
        Random random = new Random(Seeds.seed("FuseIdentityTest.random"));
        List<Long> nodes = new ArrayList<>(List.of((long) ROOT_ID));
        Map<Path, Long> byPath = new HashMap<>();
        Files.createFile(shared.resolve("id0"));
        for (int i = 1; i < 8; i++) {
            nodes.add(mkdir(ROOT_ID, "d" + i));
            Files.createFile(shared.resolve("d" + i + "/id" + i));
        }
        for (int step = 0; step < 500; step++) {
            byPath.clear();
            for (int i = 0; i < nodes.size(); i++) {
                byPath.put(pathOf(i), nodes.get(i));
            }
            int moved = 1 + random.nextInt(nodes.size() - 1);
            int parent = random.nextInt(nodes.size());
            Path from = pathOf(moved);
            Path to = pathOf(parent).resolve("d" + random.nextInt(8));
            long oldParent = byPath.getOrDefault(from.getParent(), 0L);
            String name = String.valueOf(from.getFileName());
            boolean possible = !to.startsWith(from) && !Files.exists(to);
            switch (random.nextInt(4)) {
                case 0 ->
                        assertThat(ok(LOOKUP, oldParent, name).getLong())
                                .isEqualTo(nodes.get(moved));
                case 1 -> ok(LOOKUP, nodes.get(moved), "id" + moved);
                case 2 -> {
                    if (possible) {
                        Files.move(from, to);
                    }
                }
                default -> {
                    if (possible) {
                        ok(
                                RENAME,
                                oldParent,
                                nodes.get(parent),
                                name,
                                String.valueOf(to.getFileName()));
                    }
                }
            }
        }
    }
}
