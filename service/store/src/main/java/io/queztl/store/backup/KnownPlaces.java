package io.queztl.store.backup;

import io.queztl.api.backup.BackupPlace;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.linux.Log;
import io.queztl.store.vm.VmFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * The places in which a node has created or listed backups, for users to choose from. Nothing else
 * depends on the list.
 *
 * @param places their locations without secrets, the newest first
 */
public record KnownPlaces(List<String> places) {
    private static final int MOST = 30;

    private static Path file(Home home) {
        return DataFolder.of(home).resolve("schedules/places.json");
    }

    /** Reads those of a node. */
    public static KnownPlaces read(Home home) {
        try {
            return VmFile.read(file(home), KnownPlaces.class);
        } catch (IOException e) {
            Log.debug(KnownPlaces.class, "reading the places of backups", e);
            return new KnownPlaces(List.of());
        }
    }

    /** Adds a place, unless it is known. Only the daemon does so. */
    public static synchronized void add(Home home, BackupPlace place) {
        List<String> known = read(home).places;
        if (known.stream()
                .anyMatch(each ->
                        each.replaceAll("/+$", "")
                                .equals(place.toString().replaceAll("/+$", "")))) {
            return;
        }
        try {
            DataFolder.createPrivate(Objects.requireNonNull(file(home).getParent()));
            VmFile.write(
                    file(home),
                    new KnownPlaces(
                            Stream.concat(Stream.of(place.toString()), known.stream())
                                    .limit(MOST)
                                    .toList()));
        } catch (IOException e) {
            Log.debug(KnownPlaces.class, "storing the places of backups", e);
        }
    }
}
