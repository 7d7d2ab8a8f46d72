package io.queztl.store.backup;

import io.queztl.api.backup.BackupPlace;
import io.queztl.base.files.Home;
import java.io.IOException;
import java.nio.file.Path;
import java.time.InstantSource;

/** Opens and creates the {@link Storage} of places. A test can wrap it, to add faults. */
public interface Storages {
    /**
     * Opens a place. If that is missing, this or the first listing throws a {@link
     * MissingPlaceException}.
     *
     * @param uncached read everything from the place itself
     */
    Storage open(BackupPlace place, boolean uncached, Pulse pulse) throws IOException;

    /** Creates a place that is missing. The caller keeps others from doing so at the same time. */
    void create(BackupPlace place, Pulse pulse) throws IOException;

    /** Returns those of folders and of restic. */
    static Storages of(Home home, InstantSource clock) {
        return new Storages() {
            @Override
            public Storage open(BackupPlace place, boolean uncached, Pulse pulse)
                    throws IOException {
                return place.repository() == null
                        ? new FolderStorage(Path.of(place.location()))
                        : new ResticStorage(place, home, uncached, clock, pulse);
            }

            @Override
            public void create(BackupPlace place, Pulse pulse) throws IOException {
                if (place.repository() == null) {
                    FolderStorage.create(Path.of(place.location()));
                    return;
                }
                try (ResticStorage storage = new ResticStorage(place, home, false, clock, pulse)) {
                    storage.create(pulse);
                }
            }
        };
    }
}
