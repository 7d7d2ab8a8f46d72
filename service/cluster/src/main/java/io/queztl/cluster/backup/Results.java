package io.queztl.cluster.backup;

import io.queztl.base.files.Home;
import io.queztl.linux.Log;
import io.queztl.store.backup.BackupResults;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;

/**
 * The {@link BackupResults} of this node. They are in memory, too, since a full disk may keep them
 * from being stored. Thread-safe.
 */
final class Results {
    private final Home home;
    private final Map<String, BackupResults.Result> scheduled;
    private final Map<String, Instant> newest;

    Results(Home home) {
        this.home = home;
        BackupResults stored = BackupResults.read(home);
        scheduled = new HashMap<>(stored.scheduled());
        newest = new HashMap<>(stored.newest());
    }

    /** Returns what a duty has done since its schedule got its place. */
    synchronized BackupResults.Result of(Duty duty) {
        BackupResults.Result last = scheduled.get(duty.key());
        if (last != null && last.series() == null && last.change().equals(duty.change())) {
            last =
                    new BackupResults.Result(
                            last.change(), last.backup(), last.verification(), duty.series());
            scheduled.put(duty.key(), last);
        }
        return last != null && duty.series().equals(last.series())
                ? last
                : new BackupResults.Result(
                        duty.change(),
                        BackupResults.Progress.NONE,
                        BackupResults.Progress.NONE,
                        duty.series());
    }

    synchronized void record(Duty duty, boolean verification, BackupResults.Progress progress) {
        BackupResults.Result last = of(duty);
        scheduled.put(
                duty.key(),
                verification
                        ? new BackupResults.Result(
                                last.change(), last.backup(), progress, duty.series())
                        : new BackupResults.Result(
                                duty.change(), progress, last.verification(), duty.series()));
        store();
    }

    synchronized void taken(String id, Instant time) {
        newest.put(id, time);
        newest.keySet().removeIf(each -> !Files.exists(VmStore.of(home).path(each)));
        store();
    }

    /** Forgets the other duties. */
    synchronized void retain(Set<String> keys) {
        scheduled.keySet().retainAll(keys);
    }

    private void store() {
        try {
            new BackupResults(scheduled, newest).write(home);
        } catch (IOException e) {
            Log.warn(
                    Results.class,
                    "cannot store the results of backups",
                    e,
                    "every schedule is due when the daemon starts again");
        }
    }
}
