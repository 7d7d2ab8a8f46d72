package io.queztl.store.backup;

import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.linux.Log;
import io.queztl.store.vm.VmFile;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * How the backups of a node's VMs have gone. Losing it only makes every schedule due.
 *
 * @param scheduled by the schedule's name, a slash, and the id of the VM or cluster
 * @param newest when each VM's last backup of any kind was taken, by id
 */
public record BackupResults(Map<String, Result> scheduled, Map<String, Instant> newest) {
    /**
     * What one schedule has done for one VM.
     *
     * @param change the schedule's, at its last backup
     * @param series identifies the schedule and its place across changes; null up to 0.5.0
     */
    public record Result(
            String change, Progress backup, Progress verification, @Nullable String series) {}

    /**
     * The state of a repeated task.
     *
     * @param succeeded when its last success began
     * @param problem why its last attempt has failed; null if it has not
     */
    public record Progress(@Nullable Instant succeeded, @Nullable String problem) {
        /** Before the first attempt. */
        public static final Progress NONE = new Progress(null, null);
    }

    private static Path file(Home home) {
        return DataFolder.of(home).resolve("schedules/results.json");
    }

    /** Reads those of a node. */
    public static BackupResults read(Home home) {
        try {
            return VmFile.read(file(home), BackupResults.class);
        } catch (IOException e) {
            Log.debug(BackupResults.class, "reading the results of backups", e);
            return new BackupResults(Map.of(), Map.of());
        }
    }

    /** Replaces those of a node. */
    public void write(Home home) throws IOException {
        DataFolder.createPrivate(Objects.requireNonNull(file(home).getParent()));
        VmFile.write(file(home), this);
    }
}
