package io.queztl.docker.build;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.copy.BuildTree;
import io.queztl.docker.copy.CopyStep;
import io.queztl.docker.copy.StageFiles;
import io.queztl.docker.dockerfile.Budget;
import io.queztl.docker.dockerfile.Dockerfile;
import io.queztl.docker.dockerfile.Instruction;
import io.queztl.docker.dockerfile.Lexer;
import io.queztl.docker.image.StageConfig;
import io.queztl.guests.oci.BuildDisks;
import io.queztl.guests.oci.DiskFolder;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.ImageWork;
import io.queztl.guests.oci.RootDisk;
import io.queztl.guests.oci.StepStore;
import io.queztl.guests.oci.TarAttributes;
import io.queztl.vmm.config.DiskConfig;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BuildCopyTest {
    private BuildDisks disks;
    private BuildSources sources;
    private ImageWork work;

    @BeforeEach
    void open(@TempDir Path folder) throws Exception {
        disks = BuildDisks.in(new StepStore(new CacheFolder(folder)));
        Home home = new Home(Map.of("XDG_DATA_HOME", folder.resolve("data").toString()));
        sources = new BuildSources(disks, home);
        work = new ImageStore(new CacheFolder(folder), home, _ -> {}).work();
    }

    @AfterEach
    void close() throws Exception {
        sources.close();
        disks.close();
        work.close();
    }

    /**
     * An archive whose files belong to 7:8 and have mode 750.
     *
     * @param files names and contents; a content of {@code ->TARGET} makes a link
     */
    private static byte[] tar(long time, String... files) throws Exception {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        try (TarArchiveOutputStream tar = DiskFolder.archive(out)) {
            for (int i = 0; i < files.length; i += 2) {
                boolean link = files[i + 1].startsWith("->");
                TarArchiveEntry entry =
                        link
                                ? new TarArchiveEntry(files[i], TarConstants.LF_SYMLINK)
                                : new TarArchiveEntry(files[i]);
                byte[] bytes = (link ? "" : files[i + 1]).getBytes(StandardCharsets.ISO_8859_1);
                entry.setLinkName(link ? files[i + 1].substring(2) : "");
                entry.setSize(bytes.length);
                entry.setModTime(time);
                entry.setIds(7, 8);
                entry.setMode(0750);
                tar.putArchiveEntry(entry);
                tar.write(bytes);
                tar.closeArchiveEntry();
            }
        }
        return out.toByteArray();
    }

    private List<Instruction> receive(long time, String... files) throws Exception {
        List<String> all = new ArrayList<>(List.of("Dockerfile", "FROM scratch"));
        all.addAll(List.of(files));
        return sources.receive(
                new ByteArrayInputStream(tar(time, all.toArray(String[]::new))), "Dockerfile");
    }

    private DiskConfig disk(byte[] archive) throws Exception {
        return RootDisk.config(work.disk(List.of(work.add(out -> out.write(archive)))));
    }

    /** With {@code --from}, the other stage has a few jars. */
    private CopyStep step(String line) throws Exception {
        Instruction each = Dockerfile.read(line).getFirst();
        return new BuildCopy(each, new Lexer('\\', _ -> null, new Budget()), sources)
                .step(
                        new StageConfig(new JsonObject(Map.of())),
                        line.contains("--from")
                                ? sources.ofDisk(disk(tar(0, "t/a.jar", "1", "t/x/b.jar", "2")))
                                : sources.context());
    }

    /** The changes to a disk that has /app, /usr/lib, a link /lib, a file /file and a user. */
    private byte[] changes(String line) throws Exception {
        DiskConfig disk =
                disk(
                        tar(
                                0,
                                "app/",
                                "",
                                "usr/lib/",
                                "",
                                "lib",
                                "->/usr/lib",
                                "file",
                                "",
                                "etc/passwd",
                                "u:x:5:6::/:/"));
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        try (DiskFolder folder = DiskFolder.open(disk)) {
            StageFiles files = new StageFiles(BuildTree.of(folder));
            step(line).applyTo(files);
            files.write(out, Instant.EPOCH);
        }
        return out.toByteArray();
    }

    private String written(String line) throws Exception {
        List<String> all = new ArrayList<>();
        try (TarArchiveInputStream in =
                new TarArchiveInputStream(new ByteArrayInputStream(changes(line)))) {
            for (TarArchiveEntry e = in.getNextEntry(); e != null; e = in.getNextEntry()) {
                all.add(
                        "%s %d:%d %o"
                                .formatted(
                                        e.getName(),
                                        e.getLongUserId(),
                                        e.getLongGroupId(),
                                        e.getMode()));
            }
        }
        return String.join(", ", all);
    }

    private void receiveExample() throws Exception {
        String archive =
                new String(tar(0, "../in", "1", "app/e", "2"), StandardCharsets.ISO_8859_1);
        receive(
                0,
                "d/",
                "",
                "d/b",
                "1",
                "c",
                "1",
                "up",
                "->../../c",
                "packed",
                archive,
                "t.tar",
                "text",
                "r/lib/so",
                "1",
                "k/app",
                "",
                "f/file/",
                "",
                "[yz]",
                "");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    COPY c /x                       | x 0:0 750
                    COPY c /app                     | app/ 7:8 750, app/c 0:0 750
                    COPY c x/.                      | x/ 0:0 755, x/c 0:0 750
                    COPY d /app                     | app/ 7:8 750, app/b 0:0 750
                    COPY [cdkr] none* /app/              | app/ 7:8 750, app/app 0:0 750, app/b 0:0 750, app/c 0:0 750, app/lib/ 0:0 755, app/lib/so 0:0 750
                    COPY --chown=9 c /n/c           | n/ 9:9 755, n/c 9:9 750
                    COPY --chown=u --chmod=4711 c / | c 5:6 4711
                    COPY up /lib                    | usr/ 0:0 755, usr/lib/ 7:8 750, usr/lib/up 0:0 750
                    COPY r /                        | usr/ 0:0 755, usr/lib/ 7:8 750, usr/lib/so 0:0 750
                    COPY k /                        | app 0:0 750
                    COPY [yz] /                     | [yz] 0:0 750
                    ADD packed /                    | app/ 7:8 750, app/e 7:8 750, in 7:8 750
                    COPY packed /x                  | x 0:0 750
                    ADD t.tar /x                    | x 0:0 750
                    COPY --from=a /t/*.jar /y.jar   | y.jar 7:8 750
                    COPY --from=a --chown=0 t/x /   | b.jar 0:0 750
                    COPY --from=a / /app            | app/ 7:8 750, app/t/ 0:0 755, app/t/a.jar 7:8 750, app/t/x/ 0:0 755, app/t/x/b.jar 7:8 750
                    COPY --link --chmod=a+X,u-w c d /n/ | n/ 0:0 755, n/b 0:0 551, n/c 0:0 551
                    COPY --parents d/b r/*/so /app  | app/ 7:8 750, app/d/ 0:0 750, app/d/b 0:0 750, app/r/ 0:0 755, app/r/lib/ 0:0 755, app/r/lib/so 0:0 750
                    COPY --parents r/./lib/so /usr  | usr/ 0:0 755, usr/lib/ 7:8 750, usr/lib/so 0:0 750
                    COPY --parents=false d/b /app   | app/ 7:8 750, app/b 0:0 750
                    COPY --parents --from=a **/b.jar /app | app/ 7:8 750, app/t/ 0:0 755, app/t/x/ 0:0 755, app/t/x/b.jar 7:8 750
                    COPY --parents --from=a /t/./** /app  | app/ 7:8 750, app/a.jar 7:8 750, app/x/ 0:0 755, app/x/b.jar 7:8 750
                    COPY --exclude=x --from=a t /app      | app/ 7:8 750, app/a.jar 7:8 750
                    COPY --exclude=c --exclude=**/so c d r /app | app/ 7:8 750, app/b 0:0 750, app/lib/ 0:0 755
                    """)
    void copy_writesOnlyWhatItChanges(String line, String expected) throws Exception {
        receiveExample();
        assertThat(written(line)).isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    COPY c none /             | stat none: file does not exist
                    COPY none* /              | stat none*: file does not exist
                    COPY --from=a /none/* /   | does not exist in 'a'
                    COPY c /file/x            | a file is in the way
                    COPY f /                  | cannot replace the file '/file' with a folder
                    COPY --chown=nobody c /   | no user or group 'nobody'
                    COPY --chmod=9 c /        | octal
                    COPY --chmod=u+q c /      | such as u+x
                    COPY --link=maybe c /     | true or false
                    COPY --parents d/none /   | stat d/none: file does not exist
                    ADD --parents c /         | parents' of ADD
                    ADD --checksum=sha256:0 c / | only to a URL
                    COPY c /.wh.file          | deletes a file
                    COPY --nope c /           | nope' of COPY
                    """)
    void impossibleCopy_isRefused(String line, String message) throws Exception {
        receiveExample();
        assertThatThrownBy(() -> written(line)).hasMessageContaining(message);
    }

    @Test
    void context_mayEndWithItsLastFile() throws Exception {
        byte[] files = Arrays.copyOf(tar(0, "a", "FROM x"), TarConstants.DEFAULT_RCDSIZE + 6);
        assertThat(sources.receive(new ByteArrayInputStream(files), "a")).hasSize(1);
    }

    @Test
    void dockerfile_isDecodedAndChecked() throws Exception {
        byte[] wide = "\ufeffFROM \u00e4\r\n".getBytes(StandardCharsets.UTF_16LE);
        assertThat(
                        receive(0, "Dockerfile", new String(wide, StandardCharsets.ISO_8859_1))
                                .getFirst()
                                .text())
                .isEqualTo("\u00e4");
        assertThatThrownBy(() -> receive(0, "Dockerfile", "# only\n"))
                .hasMessageContaining("cannot be empty");
        assertThatThrownBy(() -> receive(0, "Dockerfile", "#".repeat((1 << 20) + 1)))
                .hasMessageContaining("limit of 1 MiB");
    }

    @Test
    void ignoredDockerfile_isNotCopied() throws Exception {
        receive(0, ".dockerignore", "Dockerfile\n.*\n", "a", "");
        assertThat(written("COPY . /")).isEqualTo("a 0:0 750");
    }

    @Test
    void key_isOfNamesAndContents_notOfTimes() throws Exception {
        receive(0, "a/b", "1", "other", "1");
        String key = step("COPY a /x").key();
        assertThat(step("COPY --chown=1 a /x").key()).isNotEqualTo(key);
        receive(86_400_000, "a/b", "1", "other", "2");
        assertThat(step("COPY a /x").key()).isEqualTo(key);
        receive(0, "a/b", "2");
        assertThat(step("COPY a /x").key()).isNotEqualTo(key);
        receive(0, "a/c", "1");
        assertThat(step("COPY a /x").key()).isNotEqualTo(key);
    }

    @Test
    void namesAndAttributes_areKept() throws Exception {
        ByteArrayOutputStream archive = new ByteArrayOutputStream();
        Map<String, byte[]> attributes =
                Map.of("security.capability", new byte[] {1, (byte) 0x80, 0, '\n'});
        try (TarArchiveOutputStream tar = new TarArchiveOutputStream(archive, "UTF-8")) {
            TarAttributes.write(attributes, tar);
            tar.putArchiveEntry(new TarArchiveEntry("\u03b1"));
            tar.closeArchiveEntry();
            TarArchiveEntry other = new TarArchiveEntry("b", TarConstants.LF_LINK);
            other.setLinkName("\u03b1");
            tar.putArchiveEntry(other);
            tar.closeArchiveEntry();
        }
        receive(0, "file", archive.toString(StandardCharsets.ISO_8859_1));
        try (DiskFolder disk = DiskFolder.open(disk(changes("ADD file /x")))) {
            for (String path : List.of("/x/\u03b1", "/x/b")) {
                assertThat(Objects.requireNonNull(disk.find(path)).attributes())
                        .containsExactlyEntriesOf(attributes);
            }
        }
    }

    @Test
    void fileNamedLikeAFolderOfGuests_staysInTheImage() throws Exception {
        try (DiskFolder disk = DiskFolder.open(disk(tar(0, "run", "program")))) {
            assertThat(Objects.requireNonNull(disk.find("/run")).size()).isEqualTo(7);
        }
    }
}
