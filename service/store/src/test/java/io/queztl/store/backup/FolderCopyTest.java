package io.queztl.store.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.backup.BackupInfo;
import io.queztl.api.spec.Restart;
import io.queztl.base.files.FileTrees;
import io.queztl.devices.share.DefaultOwner;
import io.queztl.devices.share.Share;
import io.queztl.linux.HostFolder;
import io.queztl.linux.Sha256;
import io.queztl.store.vm.VmMetadata;
import io.queztl.testkit.random.Seeds;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Backups of a folder volume, against the folder itself. */
class FolderCopyTest {
    private static final int BLOCK = 32 << 10;

    @TempDir Path place = Path.of("");
    @TempDir Path volume = Path.of("");
    @TempDir Path restored = Path.of("");
    private int beats;

    @BeforeEach
    void createPlace() throws IOException {
        FolderStorage.create(place);
    }

    private Repository open() throws IOException {
        return new Repository(new FolderStorage(place), InstantSource.system(), () -> beats++);
    }

    private interface Change {
        void apply() throws IOException;
    }

    private BackupInfo backUp(Change betweenRounds) throws IOException {
        try (Repository repository = open();
                BackupWriter writer = new BackupWriter(repository, "db", null, false)) {
            FolderCopy copy = writer.folder("data", volume);
            copy.round(false);
            betweenRounds.apply();
            copy.round(true);
            Manifest.Vm vm =
                    new Manifest.Vm(
                            "db",
                            VmMetadata.now(Restart.NO),
                            "{}",
                            List.of(),
                            List.of(new Manifest.Folder("data", Map.of(), copy.finish(), true)),
                            Map.of(),
                            List.of(),
                            Map.of());
            return writer.commit("id", Instant.now(), "stopped", vm, "{}");
        }
    }

    private static Manifest.Folder folder(Repository repository, BackupInfo backup)
            throws IOException {
        return Objects.requireNonNull(repository.manifest(backup.name()).vm()).folders().getFirst();
    }

    private static Map<String, String> content(Path top) throws IOException {
        Map<String, String> files = new TreeMap<>();
        try (Stream<Path> all = Files.walk(top)) {
            for (Path file : all.toList()) {
                files.put(
                        top.relativize(file).toString(),
                        Sha256.hex(
                                Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)
                                        ? Files.readAllBytes(file)
                                        : new byte[0]));
            }
        }
        return files;
    }

    private void assertHasTheVolume(BackupInfo backup) throws IOException {
        try (Repository repository = open()) {
            Path copy = Files.createTempDirectory(restored, "copy");
            StreamReader.restoreFolder(repository, folder(repository, backup).data(), copy);
            assertThat(content(copy)).isEqualTo(content(volume));
            Map<String, String> visited = new TreeMap<>();
            StoredFiles.of(repository, folder(repository, backup))
                    .visit(
                            "/",
                            true,
                            (path, file, data) -> {
                                ByteArrayOutputStream out = new ByteArrayOutputStream();
                                data.copy(out);
                                assertThat(file.size()).isEqualTo(out.size());
                                visited.put(path, Sha256.hex(out.toByteArray()));
                            });
            assertThat(visited).isEqualTo(content(volume));
        }
    }

    private void change(Random random) throws IOException {
        for (int i = 0; i < 6; i++) {
            Path directory = volume.resolve("d" + random.nextInt(3));
            Path file = Files.createDirectories(directory).resolve("f" + random.nextInt(4));
            Path other = volume.resolve("d" + random.nextInt(3)).resolve("f" + random.nextInt(4));
            int kind = random.nextInt(10);
            if (kind == 0) {
                FileTrees.deleteQuietly(directory);
            } else if (Files.isSymbolicLink(file)) {
                Files.delete(file);
            } else if (kind == 1 && !Files.exists(file)) {
                Files.createSymbolicLink(file, Path.of("nowhere"));
            } else if (kind < 5 && !Files.exists(file) && Files.exists(other)) {
                Files.createLink(file, other);
            } else {
                byte[] bytes = new byte[random.nextInt(2 * BLOCK)];
                if (kind < 9) {
                    random.nextBytes(bytes);
                }
                try (RandomAccessFile out = new RandomAccessFile(file.toFile(), "rw")) {
                    out.setLength(random.nextInt(5 * BLOCK));
                    out.seek(random.nextInt(4 * BLOCK));
                    out.write(bytes);
                }
            }
        }
    }

    @Test
    void randomChanges_betweenBackupsAndRounds_areRestored() throws IOException {
        long seed = Seeds.seed("FolderCopyTest");
        Random random = new Random(seed);
        for (int i = 0; i < 15; i++) {
            change(random);
            assertHasTheVolume(backUp(() -> change(random)));
        }
    }

    @Test
    void linksOfAGuest_areListedWithTheirOwners() throws IOException {
        Map<String, Integer> owners = new TreeMap<>(Map.of("", 0));
        try (HostFolder top = HostFolder.open(volume.toString().getBytes(StandardCharsets.UTF_8));
                Share share =
                        new Share(top, false, new DefaultOwner(0, 0, false), false, _ -> {})) {
            // More than the directory's attribute holds.
            for (int user = 1; user < 250; user++) {
                Files.createSymbolicLink(volume.resolve("l" + user), Path.of("target"));
                try (HostFolder.Entry link = top.find("l" + user)) {
                    share.notes().change(link, user, null, null);
                }
                owners.put("l" + user, user);
            }
        }
        BackupInfo backup = backUp(() -> {});
        Map<String, Integer> listed = new TreeMap<>();
        try (Repository repository = open()) {
            StoredFiles.of(repository, folder(repository, backup))
                    .visit("/", true, (path, file, _) -> listed.put(path, file.user()));
        }
        assertThat(listed).isEqualTo(owners);
    }

    /** Each block that is read, from the volume or from the place, is a beat. */
    @Test
    void laterBackupAndSingleFile_readOnlyWhatTheyNeed() throws Exception {
        int blocks = 400;
        byte[] large = new byte[blocks * BLOCK];
        new Random(1).nextBytes(large);
        Files.write(volume.resolve("large"), large);
        Path small = Files.writeString(volume.resolve("small"), "first");
        Thread.sleep(3100); // a file that has just changed is always read again
        backUp(() -> {});
        assertThat(beats).isGreaterThan(blocks);

        FileTime modified = Files.getLastModifiedTime(small);
        Files.setLastModifiedTime(Files.writeString(small, "later"), modified);
        beats = 0;
        BackupInfo second = backUp(() -> {});
        assertThat(beats).isLessThan(blocks / 10);
        assertThat(second.addedBytes()).isLessThan(BLOCK);

        beats = 0;
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        try (Repository repository = open()) {
            StoredFiles.of(repository, folder(repository, second))
                    .visit("/small", true, (_, _, data) -> data.copy(out));
        }
        assertThat(out.toString(StandardCharsets.UTF_8)).isEqualTo("later");
        assertThat(beats).isLessThan(blocks / 10);
        assertHasTheVolume(second);
    }
}
