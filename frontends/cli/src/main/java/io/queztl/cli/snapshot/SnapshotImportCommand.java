package io.queztl.cli.snapshot;

import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.node.remote.RemoteClient;
import io.queztl.runner.ExitStatus;
import io.queztl.store.snapshot.SnapshotImport;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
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
        SnapshotImport importer = new SnapshotImport(home, file, name, hostAccess);
        try (InputStream in = open(importer)) {
            io.lines()
                    .println(
                            home.remote() == null
                                    ? importer.read(in, _ -> {})
                                    : RemoteClient.of(home).importSnapshot(in, name, hostAccess));
        }
        return ExitStatus.OK;
    }

    private InputStream open(SnapshotImport importer) {
        try {
            return file.equals("-") ? io.in() : Files.newInputStream(Path.of(file));
        } catch (IOException e) {
            throw importer.refused(String.valueOf(e.getMessage()));
        }
    }
}
