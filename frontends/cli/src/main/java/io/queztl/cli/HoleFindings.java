package io.queztl.cli;

import io.queztl.base.files.FileTrees;
import io.queztl.cli.Doctor.Finding;
import io.queztl.cli.Doctor.State;
import io.queztl.linux.HostFile;
import io.queztl.linux.LinuxException;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** The part of {@link Doctor} that tests whether a folder's file system supports sparse files. */
final class HoleFindings {
    private static final long PROBE_BYTES = 16 << 20;

    private HoleFindings() {}

    /** Tests the folder of VMs, snapshots and volumes. */
    static Finding ofData(Path folder) {
        return test(
                "data holes",
                folder,
                "backups and migrations read disk volumes in full, and VMs' logs are not limited");
    }

    /** Tests the folder of pulled images. */
    static Finding ofCache(Path folder) {
        return test(
                "cache holes",
                folder,
                "snapshots and backups read 8 GiB or more for an image that Queztl before 0.5.0"
                        + " has stored");
    }

    private static Finding test(String topic, Path folder, String cost) {
        try {
            String lack = lack(folder, cost);
            return lack == null
                    ? new Finding(State.GOOD, topic, "the file system reports holes in files")
                    : new Finding(
                            State.LACKING,
                            topic,
                            "the file system of %s %s; prefer a local one, or NFS 4.2"
                                    .formatted(folder, lack));
        } catch (IOException | LinuxException e) {
            return new Finding(
                    State.LACKING,
                    topic,
                    "unknown: cannot write a file in %s: %s".formatted(folder, Reasons.of(e)));
        }
    }

    private static @Nullable String lack(Path folder, String cost) throws IOException {
        Path probe = Files.createTempFile(folder, ".part-holes", "");
        try (HostFile file = HostFile.open(probe.toString(), false)) {
            file.setLength(PROBE_BYTES);
            if (file.reportsHoles()) {
                return null;
            }
            return file.dataBytes() == PROBE_BYTES
                    ? "has no sparse files, so each image and disk takes its full size, 8 GiB or more"
                    : "does not report holes, so " + cost;
        } finally {
            FileTrees.deleteQuietly(probe);
        }
    }
}
