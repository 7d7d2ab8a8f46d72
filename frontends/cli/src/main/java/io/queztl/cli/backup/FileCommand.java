package io.queztl.cli.backup;

import io.queztl.api.backup.BackupFile;
import io.queztl.api.backup.BackupPath;
import io.queztl.api.control.StreamOutput;
import io.queztl.api.control.VmStream;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.Table;
import io.queztl.images.tar.TarExtractor;
import io.queztl.linux.HostFolder;
import io.queztl.linux.LinuxException;
import io.queztl.linux.Reasons;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** A command on the files in one backup. */
abstract class FileCommand extends BackupCommands.OnPlace {
    @Parameters(
            index = "0",
            paramLabel = "BACKUP",
            description = "as 'queztl backup ls' lists it, or a VM's name for its newest")
    private String backup = "";

    @Option(
            names = "--source",
            paramLabel = "VOLUME|DISK",
            description = "PATH starts at the root of this volume or disk, not at the guest's")
    private @Nullable String source;

    FileCommand(Home home, HostIo io) {
        super(home, io);
    }

    final BackupPath at(String path) {
        return new BackupPath(backup, source, path);
    }

    @Command(
            name = "files",
            description = "Lists the files that a backup has in a folder of the guest.",
            mixinStandardHelpOptions = true)
    static final class ListFiles extends FileCommand {
        @Parameters(index = "1", arity = "0..1", paramLabel = "PATH", description = "default: /")
        private String path = "/";

        @Option(
                names = {"-r", "--recursive"},
                description = "also the folders below it")
        private boolean recursive;

        @Option(names = "--json", description = "print a JSON array instead of a table")
        private boolean json;

        ListFiles(Home home, HostIo io) {
            super(home, io);
        }

        @Override
        public Integer call() throws InterruptedException {
            List<BackupFile> files = backups().files(at(path), place(), recursive);
            if (json) {
                printJson(files);
                return ExitStatus.OK;
            }
            Table table =
                    new Table()
                            .left("TYPE", 7)
                            .left("MODE", 4)
                            .right("SIZE", 6)
                            .left("MODIFIED", 20)
                            .apart("PATH");
            for (BackupFile file : files) {
                table.add(
                        file.type(),
                        file.mode(),
                        Table.size(file.bytes()),
                        file.modified(),
                        file.path() + (file.target() == null ? "" : " -> " + file.target()));
            }
            table.print(io.lines());
            return ExitStatus.OK;
        }
    }

    @Command(
            name = "extract",
            description = "Copies a file or folder of the guest out of a backup, to this host.",
            mixinStandardHelpOptions = true)
    static final class Extract extends FileCommand {
        @Parameters(index = "1", paramLabel = "PATH", description = "in the guest")
        private String path = "";

        @Parameters(
                index = "2",
                arity = "0..1",
                paramLabel = "TARGET",
                description =
                        "a folder to put it in, a new name, or - for a tar archive; default: .")
        private String target = ".";

        Extract(Home home, HostIo io) {
            super(home, io);
        }

        @Override
        public Integer call() throws InterruptedException {
            BackupPath wanted = at(path);
            try {
                if (target.equals("-")) {
                    try (VmStream archive = backups().extract(wanted, place())) {
                        archive.copyTo(io.out(), io.err(), () -> true);
                    }
                } else {
                    unpack(wanted);
                }
            } catch (IOException | LinuxException e) {
                throw new CommandException(
                        ErrorCode.HOST_FAILURE,
                        "cannot extract %s: %s."
                                .formatted(
                                        wanted.path(),
                                        Reasons.withFile(e).replaceFirst("\\.$", "")),
                        e);
            }
            return ExitStatus.OK;
        }

        /** The files appear whole or not at all, and replace nothing. */
        private void unpack(BackupPath wanted) throws IOException, InterruptedException {
            Path given = Path.of(target).toAbsolutePath().normalize();
            Path file = Files.isDirectory(given) ? given.resolve(wanted.topName()) : given;
            if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
                throw new CommandException(
                        ErrorCode.CONFLICT, "%s exists; name another target.".formatted(file));
            }
            String top =
                    new String(
                            wanted.topName().getBytes(StandardCharsets.UTF_8),
                            StandardCharsets.ISO_8859_1);
            String draft = ".queztl-" + UUID.randomUUID();
            String parent = String.valueOf(file.getParent());
            try (HostFolder folder = HostFolder.open(parent.getBytes(StandardCharsets.UTF_8));
                    VmStream archive = backups().extract(wanted, place())) {
                InputStream in = new StreamOutput(archive, io.err());
                new TarExtractor(folder, top, draft).unpack(in);
                in.transferTo(OutputStream.nullOutputStream());
                Files.move(file.resolveSibling(draft), file);
            } finally {
                FileTrees.deleteQuietly(file.resolveSibling(draft));
            }
        }
    }
}
