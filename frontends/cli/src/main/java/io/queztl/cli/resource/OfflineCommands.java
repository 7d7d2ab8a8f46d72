package io.queztl.cli.resource;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.Progress;
import io.queztl.cli.common.CommandGroup;
import io.queztl.gpu.clang.Toolchain;
import io.queztl.guests.offline.Export;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl offline} and its subcommands. */
@Command(
        name = "offline",
        description = "Prepares Queztl's downloads for a host without a network or without apt.",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND")
public final class OfflineCommands extends CommandGroup {
    private OfflineCommands() {}

    /** The command with its subcommands. */
    public static CommandLine line(HostIo io, Home home) {
        return new CommandLine(new OfflineCommands()).addSubcommand(new ExportCommand(io, home));
    }

    @Command(
            name = "export",
            description =
                    "Writes kernels, firmware and the GPU's compiler into a folder, and prints its path. Copy it to the other host, and set QUEZTL_STOCK_DIR to it there.",
            mixinStandardHelpOptions = true)
    static final class ExportCommand implements Runnable {
        private final HostIo io;
        private final Home home;

        @Parameters(
                index = "0",
                paramLabel = "FOLDER",
                description = "a new or empty folder, or an earlier export")
        private Path folder = Path.of("");

        @Parameters(
                index = "1..*",
                paramLabel = "PART",
                description =
                        "kernel, generic-kernel, firmware, gpu, kernel-source or debian; default: the first four")
        private List<String> names = new ArrayList<>();

        ExportCommand(HostIo io, Home home) {
            this.io = io;
            this.home = home;
        }

        @Override
        public void run() {
            List<Export.Part> parts = names.stream().map(Export.Part::named).distinct().toList();
            Path target = folder.toAbsolutePath();
            new Export(CacheFolder.of(home), Toolchain.VERSIONS, new Progress(io))
                    .write(target, parts.isEmpty() ? Export.Part.USUAL : parts);
            Progress.end();
            io.lines().println(target);
        }
    }
}
