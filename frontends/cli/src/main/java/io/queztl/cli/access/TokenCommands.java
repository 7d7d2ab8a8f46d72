package io.queztl.cli.access;

import io.queztl.api.access.AccessService;
import io.queztl.api.access.Role;
import io.queztl.api.access.TokenInfo;
import io.queztl.api.rpc.RpcJson;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.process.Durations;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.CommandGroup;
import io.queztl.cli.common.EachName;
import io.queztl.cli.common.ListCommand;
import io.queztl.node.Nodes;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl token} and its subcommands. */
@Command(
        name = "token",
        description =
                "Manages the tokens of remote command lines, the REST API and the web console. In a cluster they are valid on every node.",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND")
public final class TokenCommands extends CommandGroup {
    private TokenCommands() {}

    /** The command with its subcommands. */
    public static CommandLine line(Home home, HostIo io) {
        return new CommandLine(new TokenCommands())
                .addSubcommand(new Create(home, io))
                .addSubcommand(new Ls(home, io))
                .addSubcommand(new Revoke(home, io));
    }

    @Command(
            name = "create",
            description = "Creates a token and prints it. It cannot be shown again.",
            mixinStandardHelpOptions = true)
    static final class Create implements Callable<Integer> {
        private final Home home;
        private final HostIo io;

        @Parameters(
                paramLabel = "HOLDER",
                description = "the token's name, which the audit log shows")
        private String name = "";

        @Option(
                names = "--role",
                paramLabel = "viewer|operator|admin",
                required = true,
                description =
                        "a viewer reads; an operator also runs VMs that reach nothing of the host; an admin has all of your rights")
        private String role = "";

        @Option(
                names = "--expires",
                paramLabel = "DURATION",
                description = "such as 12h or 30d, or 'never' (default: 90d)")
        private @Nullable String expires;

        Create(Home home, HostIo io) {
            this.home = home;
            this.io = io;
        }

        @Override
        public Integer call() throws IOException, InterruptedException {
            io.lines()
                    .println(
                            Nodes.service(home, AccessService.class)
                                    .createToken(name, Role.parse(role), validity())
                                    .secret()
                                    .reveal());
            return ExitStatus.OK;
        }

        private @Nullable Duration validity() {
            if (expires == null) {
                return AccessService.DEFAULT_VALIDITY;
            }
            if (expires.matches("[0-9]{1,9}d")) {
                return Duration.parse("P" + expires);
            }
            Duration time = Durations.parse(expires);
            if (time == null && !expires.equals("never")) {
                throw CommandException.usage(
                        "--expires takes a duration such as 12h or 30d, or 'never', not '%s'."
                                .formatted(expires));
            }
            return time;
        }
    }

    @Command(
            name = "ls",
            description = "Lists the tokens that are not revoked.",
            mixinStandardHelpOptions = true)
    static final class Ls extends ListCommand {
        private static final String FORMAT = "%-24s %-9s %-21s %s";

        private final Home home;

        Ls(Home home, HostIo io) {
            super(io);
            this.home = home;
        }

        @Override
        protected List<String> heading() {
            return List.of(FORMAT.formatted("NAME", "ROLE", "CREATED", "EXPIRES"));
        }

        @Override
        protected List<Row> rows() {
            return Nodes.service(home, AccessService.class).tokens().stream()
                    .map(this::row)
                    .toList();
        }

        private Row row(TokenInfo token) {
            String end =
                    Objects.toString(token.expires(), "never")
                            + (token.isValid(Instant.now()) ? "" : " (expired)");
            return new Row(
                    token.name(),
                    RpcJson.of(home).write(token),
                    FORMAT.formatted(token.name(), token.role(), token.created(), end));
        }
    }

    @Command(
            name = "revoke",
            description = "Revokes tokens, and closes their connections.",
            mixinStandardHelpOptions = true)
    static final class Revoke implements Callable<Integer> {
        private final Home home;
        private final HostIo io;

        @Parameters(paramLabel = "HOLDER", arity = "1..*", description = "a name that 'ls' shows")
        private List<String> names = List.of();

        Revoke(Home home, HostIo io) {
            this.home = home;
            this.io = io;
        }

        @Override
        public Integer call() throws IOException, InterruptedException {
            AccessService service = Nodes.service(home, AccessService.class);
            return EachName.run(
                    io,
                    names,
                    name -> {
                        service.revokeToken(name);
                        io.lines().println(name);
                    });
        }
    }
}
