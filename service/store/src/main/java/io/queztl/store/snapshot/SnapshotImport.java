package io.queztl.store.snapshot;

import io.queztl.api.needs.Action;
import io.queztl.api.needs.HostFacts;
import io.queztl.api.needs.Need;
import io.queztl.api.needs.Policy;
import io.queztl.api.needs.VmNeeds;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Imports one exported snapshot, which is untrusted input. */
public final class SnapshotImport {
    /** Allows for the firmware's ROM, which follows the RAM, and for the lists of changed pages. */
    private static final long MAX_ROM = 32 << 20;

    private final Home home;
    private final String source;
    private final @Nullable String name;
    private final boolean hostAccess;

    /**
     * Checks the name.
     *
     * @param source what error messages call the archive
     * @param name null for the VM's name and a number
     * @param hostAccess allow a VM that uses things of its host
     */
    public SnapshotImport(Home home, String source, @Nullable String name, boolean hostAccess) {
        if (name != null) {
            SnapshotStore.checkName(name);
        }
        this.home = home;
        this.source = source;
        this.name = name;
        this.hostAccess = hostAccess;
    }

    /**
     * Reads and verifies the archive, and returns the name of the snapshot.
     *
     * @param admission may refuse the saved VM
     */
    public String read(InputStream in, Consumer<VmSpec> admission)
            throws IOException, InterruptedException {
        SnapshotStore store = SnapshotStore.of(home);
        StringBuilder given = new StringBuilder();
        store.withTemporary(
                name == null ? "import" : name,
                folder -> {
                    unpack(in, folder);
                    admission.accept(SnapshotManifest.read(folder, home).spec());
                    check(folder);
                    SnapshotManifest.setTrusted(folder, hostAccess, home);
                    given.append(place(store, folder));
                });
        return given.toString();
    }

    private void unpack(InputStream in, Path folder) {
        try {
            SnapshotArchive.read(
                    in, folder, SnapshotManifest.MAX_BYTES, each -> limit(folder, each));
        } catch (IOException e) {
            throw refused(String.valueOf(e.getMessage()));
        }
    }

    private long limit(Path folder, String file) {
        return switch (file) {
            case "state", "power-on" -> 256 << 20;
            // A disk can have any size; the reader checks the free space.
            default ->
                    file.contains("memory")
                            ? SnapshotManifest.read(folder, home).spec().mostMemory() + MAX_ROM
                            : Long.MAX_VALUE;
        };
    }

    private void check(Path folder) {
        List<String> faults = SnapshotManifest.faults(folder, home);
        if (!faults.isEmpty()) {
            throw new CommandException(ErrorCode.BAD_IMAGE, faults.getFirst());
        }
        VmSpec spec = SnapshotManifest.read(folder, home).spec();
        if (!hostAccess
                && VmNeeds.of(spec, HostFacts.NONE).against(Action.IMPORT) instanceof Need need) {
            throw refused(
                    "its VM would get %s on this host; %s"
                            .formatted(need.what(), Policy.remedy(need.kind(), Action.IMPORT)));
        }
    }

    private String place(SnapshotStore store, Path folder)
            throws IOException, InterruptedException {
        String vm = SnapshotManifest.read(folder, home).vm();
        for (int number = 1; ; number++) {
            String candidate = name == null ? vm + "-" + number : name;
            try {
                store.<IOException>make(candidate, target -> Files.move(folder, target));
                return candidate;
            } catch (FileAlreadyExistsException e) {
                if (name != null) {
                    throw refused(
                            "snapshot '%s' already exists; choose another name"
                                    .formatted(candidate));
                }
            }
        }
    }

    /** Returns the error for an archive that cannot be imported. */
    public CommandException refused(String reason) {
        return new CommandException(
                ErrorCode.BAD_IMAGE, "cannot import %s: %s.".formatted(source, reason));
    }
}
