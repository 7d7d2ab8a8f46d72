package io.queztl.cli.snapshot;

import io.queztl.api.needs.Action;
import io.queztl.api.needs.HostFacts;
import io.queztl.api.needs.Need;
import io.queztl.api.needs.Policy;
import io.queztl.api.needs.VmNeeds;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import io.queztl.store.snapshot.SnapshotArchive;
import io.queztl.store.snapshot.SnapshotManifest;
import io.queztl.store.snapshot.SnapshotStore;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl snapshot import}: the archive is untrusted input. */
@Command(
        name = "import",
        description = {
            "Imports a file that 'queztl snapshot export' wrote, and prints the snapshot's name.",
            "The snapshot appears only after all of it has been verified."
        },
        mixinStandardHelpOptions = true)
final class SnapshotImportCommand implements Callable<Integer> {
    /** Allows for the firmware's ROM, which follows the RAM, and for the lists of changed pages. */
    private static final long MAX_ROM = 32 << 20;

    private final Home home;
    private final HostIo io;

    @Parameters(index = "0", paramLabel = "FILE", description = "- for standard input")
    private String file = "";

    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "NAME",
            description = "the name of the snapshot (default: the VM's name and a number)")
    private @Nullable String name;

    @Option(
            names = "--host-access",
            description =
                    "allow a VM that uses folders, sockets, interfaces or kernel files of its host; it gets those of this host")
    private boolean hostAccess;

    SnapshotImportCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (name != null) {
            SnapshotStore.checkName(name);
        }
        SnapshotStore store = SnapshotStore.of(home);
        store.withTemporary(
                name == null ? "import" : name,
                folder -> {
                    unpack(folder);
                    check(folder);
                    SnapshotManifest.setTrusted(folder, hostAccess, home);
                    String given = place(store, folder);
                    io.lines().println(given);
                });
        return ExitStatus.OK;
    }

    private void unpack(Path folder) {
        try (InputStream in = file.equals("-") ? io.in() : Files.newInputStream(Path.of(file))) {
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
                            ? SnapshotManifest.read(folder, home).spec().memoryBytes() + MAX_ROM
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

    private CommandException refused(String reason) {
        return new CommandException(
                ErrorCode.BAD_IMAGE, "cannot import %s: %s.".formatted(file, reason));
    }
}
