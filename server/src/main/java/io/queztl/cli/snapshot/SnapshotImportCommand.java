package io.queztl.cli.snapshot;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import io.queztl.store.snapshot.HostAccess;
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

/** {@code queztl snapshot import}: an archive may come from anybody. */
@Command(
        name = "import",
        description = {
            "Takes in a snapshot from a file of 'queztl snapshot export', and prints its name.",
            "It gets that only once all of it has been checked."
        },
        mixinStandardHelpOptions = true)
final class SnapshotImportCommand implements Callable<Integer> {
    /** Above what the firmware's ROM has, which lies behind the RAM, and lists of changed pages. */
    private static final long MAX_ROM = 32 << 20;

    private final HostIo io;

    @Parameters(index = "0", paramLabel = "FILE", description = "- for standard input")
    private String file = "";

    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "NAME",
            description = "what to call the snapshot (default: the VM's name and a number)")
    private @Nullable String name;

    @Option(
            names = "--host-access",
            description =
                    "allow a VM that has folders, sockets or interfaces of its host: it will have"
                            + " those of this one")
    private boolean hostAccess;

    SnapshotImportCommand(HostIo io) {
        this.io = io;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (name != null) {
            SnapshotStore.checkName(name);
        }
        SnapshotStore store = SnapshotStore.of(Home.current());
        store.borrow(
                name == null ? "import" : name,
                folder -> {
                    unpack(folder);
                    check(folder);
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

    private static long limit(Path folder, String file) {
        return switch (file) {
            case "state", "power-on" -> 256 << 20;
            // How large a disk is nobody knows; what it takes is there.
            default ->
                    file.contains("memory")
                            ? SnapshotManifest.read(folder).spec().memoryBytes() + MAX_ROM
                            : Long.MAX_VALUE;
        };
    }

    private void check(Path folder) {
        List<String> faults = SnapshotManifest.faults(folder);
        if (!faults.isEmpty()) {
            throw new CommandException(ErrorCode.BAD_IMAGE, faults.getFirst());
        }
        String access = HostAccess.first(SnapshotManifest.read(folder).spec());
        if (access != null && !hostAccess) {
            throw refused(
                    "its VM would have %s here; say --host-access if you want that"
                            .formatted(access));
        }
    }

    private String place(SnapshotStore store, Path folder)
            throws IOException, InterruptedException {
        String vm = SnapshotManifest.read(folder).vm();
        for (int number = 1; ; number++) {
            String wanted = name == null ? vm + "-" + number : name;
            try {
                store.<IOException>make(wanted, target -> Files.move(folder, target));
                return wanted;
            } catch (FileAlreadyExistsException e) {
                if (name != null) {
                    throw refused(
                            "there is a snapshot '%s' already; choose another name"
                                    .formatted(wanted));
                }
            }
        }
    }

    private CommandException refused(String reason) {
        return new CommandException(
                ErrorCode.BAD_IMAGE, "%s cannot be imported: %s.".formatted(file, reason));
    }
}
