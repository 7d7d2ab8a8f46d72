package io.queztl.cli.access;

import io.queztl.api.access.Role;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.Secret;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.CommandGroup;
import io.queztl.cli.common.EachName;
import io.queztl.cli.common.ListCommand;
import io.queztl.node.remote.RemoteClient;
import io.queztl.runner.ExitStatus;
import io.queztl.store.access.RecordFolder;
import io.queztl.store.access.Remote;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl remote} and its subcommands. */
@Command(
        name = "remote",
        description =
                "Manages the daemons of other hosts that commands can act on, with 'queztl --remote NAME COMMAND' or QUEZTL_REMOTE=NAME.",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND")
public final class RemoteCommands extends CommandGroup {
    private static final String LOGIN_CODE = "(?i)[a-z2-9]{4}(-?[a-z2-9]{4}){3}";

    private RemoteCommands() {}

    /** The command with its subcommands. */
    public static CommandLine line(Home home, HostIo io) {
        return new CommandLine(new RemoteCommands())
                .addSubcommand(new Add(home, io))
                .addSubcommand(new Ls(home, io))
                .addSubcommand(new Rm(home, io));
    }

    @Command(
            name = "add",
            description =
                    "Checks a daemon's certificate and a token, and stores them under a name.",
            mixinStandardHelpOptions = true)
    static final class Add implements Callable<Integer> {
        private final Home home;
        private final HostIo io;

        @Parameters(index = "0", paramLabel = "REMOTE", description = "a name of your choice")
        private String name = "";

        @Parameters(
                index = "1",
                paramLabel = "HOST:PORT",
                description = "the address of its --listen, or a URL")
        private String address = "";

        @Option(
                names = "--token",
                paramLabel = "TOKEN",
                description =
                        "from 'queztl token create', or an appliance's login code (default: a line of standard input, which other users cannot see)")
        private @Nullable String token;

        @Option(
                names = "--fingerprint",
                paramLabel = "SHA256",
                description =
                        "trust only this certificate; 'queztl daemon --fingerprint' on the node prints it (default: trust certificate authorities)")
        private @Nullable String fingerprint;

        Add(Home home, HostIo io) {
            this.home = home;
            this.io = io;
        }

        @Override
        public Integer call() throws IOException {
            RecordFolder<Remote> remotes = RecordFolder.remotes(home);
            if (name.equals(RemoteChoice.LOCAL)) {
                throw CommandException.usage("'local' means this host; choose another name.");
            }
            if (remotes.find(name) != null) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "there is a remote '%s' already; delete it with 'queztl remote rm %1$s'."
                                .formatted(name));
            }
            Remote remote =
                    new Remote(
                            (address.contains("://") ? "" : "https://")
                                    + address.replaceFirst("/$", ""),
                            Secret.of(token == null ? readToken() : token),
                            fingerprint == null
                                    ? null
                                    : fingerprint.replace(":", "").toLowerCase(Locale.ROOT));
            if (remote.token().reveal().matches(LOGIN_CODE)) {
                remote =
                        new Remote(
                                remote.url(),
                                new RemoteClient(home, name, remote).logIn(),
                                remote.fingerprint());
                remotes.put(name, remote); // at once, since the code is used up
            }
            Role role = Role.parse(new RemoteClient(home, name, remote).whoAmI().text("role"));
            remotes.put(name, remote);
            io.lines().println(name);
            io.err()
                    .printf(
                            "queztl: your role is %s; use 'queztl --remote %s COMMAND', or 'export QUEZTL_REMOTE=%2$s'.%n",
                            role, name);
            return ExitStatus.OK;
        }

        private String readToken() throws IOException {
            if (io.onTerminal()) {
                io.err().print("Token: ");
                io.err().flush();
            }
            String line =
                    new BufferedReader(new InputStreamReader(io.in(), StandardCharsets.UTF_8))
                            .readLine();
            return line == null ? "" : line.replace("\ufeff", "").strip();
        }
    }

    @Command(name = "ls", description = "Lists the remotes.", mixinStandardHelpOptions = true)
    static final class Ls extends ListCommand {
        private static final String FORMAT = "%-16s %-32s %s";

        private final Home home;

        Ls(Home home, HostIo io) {
            super(io);
            this.home = home;
        }

        @Override
        protected List<String> heading() {
            return List.of(FORMAT.formatted("NAME", "ADDRESS", "FINGERPRINT"));
        }

        @Override
        protected List<Row> rows() {
            RecordFolder<Remote> remotes = RecordFolder.remotes(home);
            List<Row> rows = new ArrayList<>();
            for (String name : remotes.keys()) {
                try {
                    if (remotes.find(name) instanceof Remote remote) {
                        Map<String, @Nullable Object> json = new LinkedHashMap<>();
                        json.put("name", name);
                        json.put("url", remote.url());
                        json.put("fingerprint", remote.fingerprint());
                        rows.add(
                                new Row(
                                        name,
                                        json,
                                        FORMAT.formatted(
                                                name,
                                                remote.url(),
                                                Objects.toString(remote.fingerprint(), "-"))));
                    }
                } catch (CommandException e) {
                    String reason = String.valueOf(e.getMessage());
                    rows.add(
                            new Row(
                                    name,
                                    Map.of("name", name, "damaged", reason),
                                    FORMAT.formatted(name, "(damaged)", reason)));
                }
            }
            return rows;
        }
    }

    @Command(
            name = "rm",
            description = "Forgets remotes. Their tokens stay valid.",
            mixinStandardHelpOptions = true)
    static final class Rm implements Callable<Integer> {
        private final Home home;
        private final HostIo io;

        @Parameters(paramLabel = "REMOTE", arity = "1..*", description = "a name that 'ls' shows")
        private List<String> names = List.of();

        Rm(Home home, HostIo io) {
            this.home = home;
            this.io = io;
        }

        @Override
        public Integer call() throws IOException, InterruptedException {
            return EachName.run(
                    io,
                    names,
                    name -> {
                        if (!RecordFolder.remotes(home).remove(name)) {
                            throw RemoteClient.unknown(name);
                        }
                        io.lines().println(name);
                    });
        }
    }
}
