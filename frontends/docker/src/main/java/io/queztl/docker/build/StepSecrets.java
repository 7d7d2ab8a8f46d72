package io.queztl.docker.build;

import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.files.WorkFolder;
import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.dockerfile.RunMount;
import io.queztl.guests.oci.DiskFolder;
import java.io.Closeable;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.jspecify.annotations.Nullable;

/**
 * The secrets of one {@code RUN}. They reach the guest as a tar archive in the private runtime
 * folder, which is a disk of that VM only, and which the guest unpacks into memory. So they are in
 * neither the VM's definition, nor its root disk, nor the cache.
 */
final class StepSecrets implements Closeable {
    static final String SERIAL = "secrets";

    private static final String PREFIX = "step-";

    /** The shell lines that export the secrets with {@code env}. */
    private static final String VARIABLES = "variables";

    private static final List<String> WRAPPER =
            List.of(
                    StageWork.BUSYBOX,
                    "sh",
                    "-c",
                    ". %s%s/%s && exec \"$@\"".formatted(MountDisks.FOLDER, SERIAL, VARIABLES),
                    "sh");

    private final StepMounts mounts;

    /** By the index of the mount. */
    private final Map<Integer, byte[]> values = new TreeMap<>();

    private final StringBuilder exports = new StringBuilder();
    private @Nullable Path folder;

    StepSecrets(StepMounts mounts) {
        this.mounts = mounts;
    }

    /** Deletes the archives and sockets of a daemon that was killed. */
    static void clean(Home home) throws IOException {
        WorkFolder.clean(parent(home), PREFIX);
    }

    /** Creates a private folder for one step. */
    static Path newFolder(Home home) throws IOException {
        return WorkFolder.make(Files.createDirectories(parent(home)), PREFIX);
    }

    private static Path parent(Home home) {
        return RuntimeFolder.of(home).path().resolve(".build-secrets");
    }

    /** Asks the client for the values, and writes the archive. */
    void fetch(BuildClient client, Home home) throws IOException {
        for (int i = 0; i < mounts.all().size(); i++) {
            RunMount flag = mounts.all().get(i).flag();
            if (flag.type() != RunMount.Type.SECRET) {
                continue;
            }
            byte[] value = client.secret(flag.secretId());
            if (value != null) {
                values.put(i, value);
                export(flag, value);
            } else if (flag.flag("required")) {
                throw new DockerfileException(
                        "secret %1$s: not found; give it with --secret id=%1$s,src=FILE, which needs Docker's buildx plugin"
                                .formatted(DockerfileException.shown(flag.secretId())));
            }
        }
        if (!values.isEmpty()) {
            folder = newFolder(home);
            write(folder.resolve(SERIAL));
        }
    }

    private void export(RunMount flag, byte[] value) {
        if (flag.text("env").isEmpty()) {
            return;
        }
        String text = new String(value, StandardCharsets.ISO_8859_1);
        if (text.indexOf('\0') >= 0) {
            throw new DockerfileException(
                    "secret %s has a NUL byte, which no variable can hold; mount it as a file"
                            .formatted(DockerfileException.shown(flag.secretId())));
        }
        exports.append("export %s='%s'\n".formatted(flag.text("env"), text.replace("'", "'\\''")));
    }

    private void write(Path file) throws IOException {
        try (TarArchiveOutputStream tar = DiskFolder.archive(Files.newOutputStream(file))) {
            for (Map.Entry<Integer, byte[]> each : values.entrySet()) {
                RunMount flag = mounts.all().get(each.getKey()).flag();
                TarArchiveEntry entry = new TarArchiveEntry(each.getKey().toString());
                entry.setMode(flag.mode());
                entry.setIds(flag.owner("uid"), flag.owner("gid"));
                StageWork.addFile(tar, entry, each.getValue());
            }
            byte[] lines = exports.toString().getBytes(StandardCharsets.ISO_8859_1);
            StageWork.addFile(tar, new TarArchiveEntry(VARIABLES), lines);
        }
    }

    /** The archive; null if the client has none of the secrets. */
    @Nullable Path archive() {
        return folder == null ? null : folder.resolve(SERIAL);
    }

    /** Whether the archive has a file to mount, which is named by the index of its mount. */
    boolean hasFile(int mount) {
        return values.containsKey(mount) && !mounts.all().get(mount).target().isEmpty();
    }

    /** A command that runs another one with the secret variables. */
    List<String> withVariables(List<String> command) {
        if (exports.isEmpty()) {
            return command;
        }
        List<String> words = new ArrayList<>(WRAPPER);
        words.addAll(command);
        return words;
    }

    /** The command that the user wrote, for messages. */
    static List<String> withoutVariables(List<String> words) {
        return Collections.indexOfSubList(words, WRAPPER) == 0
                ? words.subList(WRAPPER.size(), words.size())
                : words;
    }

    /** A filter for one stream of the command's output. */
    SecretMask newMask() {
        return new SecretMask(values.values());
    }

    @Override
    public void close() {
        if (folder != null) {
            FileTrees.deleteQuietly(folder);
        }
    }
}
