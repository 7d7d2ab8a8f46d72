package io.queztl.cli.resource;

import io.queztl.api.spec.Guest;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.Progress;
import io.queztl.cli.common.CommandGroup;
import io.queztl.cli.common.ListCommand;
import io.queztl.cli.common.RemoveCommand;
import io.queztl.guests.distro.Distro;
import io.queztl.guests.distro.DistroImage;
import java.net.URI;
import java.nio.file.Path;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneId;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl distro} and its subcommands: the cloud images of {@code run --distro}. */
@Command(
        name = "distro",
        description =
                "Lists, downloads and deletes the cloud images that 'queztl run --distro' boots.",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND")
public final class DistroCommands extends CommandGroup {
    private DistroCommands() {}

    /** The command with its subcommands. */
    public static CommandLine line(HostIo io, Home home) {
        return new CommandLine(new DistroCommands())
                .addSubcommand(new Ls(io, home))
                .addSubcommand(new Pull(io, home))
                .addSubcommand(new Rm(io, home));
    }

    @Command(
            name = "ls",
            description =
                    "Lists the distributions, how each is verified, and when it was downloaded.",
            mixinStandardHelpOptions = true)
    static final class Ls extends ListCommand {
        private static final String FORMAT = "%-13s %-7s %-18s %-11s %s";
        private final Home home;

        Ls(HostIo io, Home home) {
            super(io);
            this.home = home;
        }

        @Override
        protected List<String> heading() {
            return List.of(FORMAT.formatted("NAME", "USER", "VERIFIED BY", "DOWNLOADED", "SERVER"));
        }

        @Override
        protected List<Row> rows() {
            return Distro.ALL.stream().map(this::row).toList();
        }

        private Row row(Distro distro) {
            Distro.Publisher publisher = distro.publisher();
            Distro.Signing signing = publisher.signing();
            URI url = distro.url(home);
            Path disk = new DistroImage(distro, home).cached();
            Instant time = disk == null ? null : Instant.ofEpochMilli(disk.toFile().lastModified());
            Map<String, @Nullable Object> json = new LinkedHashMap<>();
            json.put("name", distro.name());
            json.put("user", publisher.name());
            json.put("url", url.toString());
            json.put("checksum", publisher.algorithm());
            json.put("publisherKey", signing == null ? null : signing.fingerprint());
            json.put("downloaded", time == null ? null : time.toString());
            return new Row(
                    distro.name(),
                    json,
                    FORMAT.formatted(
                            distro.name(),
                            publisher.name(),
                            publisher.algorithm() + (signing == null ? "" : ", signature"),
                            time == null ? "-" : LocalDate.ofInstant(time, ZoneId.systemDefault()),
                            url.getAuthority()));
        }
    }

    @Command(
            name = "pull",
            description =
                    "Downloads and verifies a distribution's current image, unless it is cached. Existing VMs keep their disks.",
            mixinStandardHelpOptions = true)
    static final class Pull implements Runnable {
        private final HostIo io;
        private final Home home;

        @Parameters(paramLabel = "DISTRO", description = "a name from 'queztl distro ls'")
        private String name = "";

        Pull(HostIo io, Home home) {
            this.io = io;
            this.home = home;
        }

        @Override
        public void run() {
            new DistroImage(Distro.named(name), home).obtain(Guest.Pull.ALWAYS, new Progress(io));
            Progress.end();
            io.lines().println(name);
        }
    }

    @Command(
            name = "rm",
            description = "Deletes downloaded images. Existing VMs keep their disks.",
            mixinStandardHelpOptions = true)
    static final class Rm extends RemoveCommand {
        private final Home home;

        Rm(HostIo io, Home home) {
            super(io);
            this.home = home;
        }

        @Override
        protected String remove(String name) {
            new DistroImage(Distro.named(name), home).remove();
            return name;
        }
    }
}
