package io.queztl.cli;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.ErrorCode;
import io.queztl.base.Secret;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.access.AuditCommand;
import io.queztl.cli.access.CommandAudit;
import io.queztl.cli.access.RemoteChoice;
import io.queztl.cli.access.RemoteCommands;
import io.queztl.cli.access.TasksCommand;
import io.queztl.cli.access.TokenCommands;
import io.queztl.cli.appliance.ApplianceCommands;
import io.queztl.cli.backup.BackupCommands;
import io.queztl.cli.cluster.ClusterCommands;
import io.queztl.cli.common.CommandGroup;
import io.queztl.cli.common.Suggestion;
import io.queztl.cli.common.Version;
import io.queztl.cli.completion.Completer;
import io.queztl.cli.completion.CompletionCommand;
import io.queztl.cli.completion.KnownNames;
import io.queztl.cli.group.GroupCommands;
import io.queztl.cli.help.CommandList;
import io.queztl.cli.help.HelpExamples;
import io.queztl.cli.image.ImageCommand;
import io.queztl.cli.image.ImageStoreCommands;
import io.queztl.cli.migration.MigrateCommand;
import io.queztl.cli.resource.DistroCommands;
import io.queztl.cli.resource.KernelCommands;
import io.queztl.cli.resource.NetworkCommands;
import io.queztl.cli.resource.OfflineCommands;
import io.queztl.cli.resource.VolumeCommands;
import io.queztl.cli.run.ForegroundRun;
import io.queztl.cli.run.PoolCommand;
import io.queztl.cli.run.QuickRun;
import io.queztl.cli.run.RestoreRun;
import io.queztl.cli.run.RunArguments;
import io.queztl.cli.run.RunCommand;
import io.queztl.cli.run.RunHelp;
import io.queztl.cli.space.DfCommand;
import io.queztl.cli.space.PruneCommand;
import io.queztl.cli.vm.VmCommands;
import io.queztl.linux.Redaction;
import io.queztl.node.Nodes;
import io.queztl.runner.AotTraining;
import io.queztl.runner.ExitStatus;
import io.queztl.runner.Failures;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** The command line: takes arguments and streams, and returns an exit status without exiting. */
@Command(
        name = "queztl",
        description = "Runs virtual machines.",
        mixinStandardHelpOptions = true,
        versionProvider = Version.class,
        footer = {
            "%n'queztl help COMMAND' describes a command; 'queztl help run' lists"
                    + " a VM's options.",
        },
        synopsisSubcommandLabel = "COMMAND")
public final class Cli extends CommandGroup {
    private static final String RUN = "run";

    private Cli() {}

    /** Runs one command with the streams of this process. */
    public static int run(Home home, String... arguments) {
        HostIo io = HostIo.ofProcess();
        return io.checked(run(home, io, arguments));
    }

    /** Runs one command with streams that are not a terminal. */
    public static int run(
            Home home, InputStream in, OutputStream out, OutputStream err, String... arguments) {
        PrintStream lines = new PrintStream(err, true, StandardCharsets.UTF_8);
        return run(home, new HostIo(in, out, lines, null), arguments);
    }

    private static int run(Home home, HostIo io, String... typed) {
        String[] arguments = DebugOption.applyLeading(typed);
        if (!RemoteChoice.isPossible(home, arguments)) {
            return dispatch(home, io, arguments);
        }
        RemoteChoice choice = RemoteChoice.of(home, arguments);
        return Failures.guarded(
                io,
                () ->
                        dispatch(
                                choice.applyTo(home),
                                io,
                                DebugOption.applyLeading(
                                        choice.arguments().toArray(String[]::new))));
    }

    private static int dispatch(Home home, HostIo io, String... arguments) {
        if (arguments.length > 1 && arguments[0].equals(Completer.COMMAND)) {
            return complete(home, io, List.of(arguments).subList(1, arguments.length));
        }
        // The training run of the AOT cache uses picocli, so that the cache has its classes.
        Callable<Integer> quick =
                AotTraining.isRecording() || home.remote() != null
                        ? null
                        : quick(home, io, arguments);
        return quick == null ? execute(home, io, arguments) : Failures.guarded(io, quick);
    }

    /** Prints the candidates for the last of the words, for the scripts of {@code completion}. */
    private static int complete(Home home, HostIo io, List<String> typed) {
        String[] words =
                DockerAliases.translated(typed.subList(0, typed.size() - 1).toArray(String[]::new));
        List<String> before = List.of(words);
        if (!before.isEmpty() && before.getFirst().equals("help")) {
            before = before.subList(1, before.size());
        }
        CommandLine line = line(home, io, neededCommands(before.toArray(String[]::new)));
        new Completer(new KnownNames(home))
                .candidates(line.getCommandSpec(), before, typed.getLast())
                .forEach(io.lines()::println);
        return ExitStatus.OK;
    }

    /** Returns the command if it can be parsed without picocli; else null. */
    private static @Nullable Callable<Integer> quick(Home home, HostIo io, String... arguments) {
        Callable<Integer> worker = PoolCommand.worker(home);
        if (worker != null) {
            return worker;
        }
        RestoreRun restore = QuickRun.readRestore(arguments);
        if (restore != null) {
            return () -> restore.run(home, io);
        }
        VmSpec run = QuickRun.read(arguments);
        return run == null ? null : () -> ForegroundRun.run(home, VmDefinition.of(run), io, false);
    }

    /** The command line with all commands. */
    public static CommandLine line(Home home, HostIo io) {
        return line(home, io, CommandList.names());
    }

    private static CommandLine line(Home home, HostIo io, List<String> commands) {
        CommandLine line = new CommandLine(new Cli());
        for (String name : commands) {
            line.addSubcommand(command(name, home, io));
        }
        CommandList.install(line);
        return line;
    }

    private static CommandLine command(String name, Home home, HostIo io) {
        return switch (name) {
            case RUN -> {
                CommandLine run = new CommandLine(new RunCommand(home, io));
                RunHelp.install(run);
                yield run;
            }
            case "image" ->
                    ImageStoreCommands.addTo(
                            new CommandLine(new ImageCommand(home, io)), io, Nodes.direct(home));
            case "distro" -> DistroCommands.line(io, home);
            case "offline" -> OfflineCommands.line(io, home);
            case "kernel" -> KernelCommands.line(io, home);
            case "network" -> NetworkCommands.line(io, Nodes.of(home));
            case "volume" -> VolumeCommands.line(io, home);
            case "backup" -> BackupCommands.line(home, io);
            case "remote" -> RemoteCommands.line(home, io);
            case "token" -> TokenCommands.line(home, io);
            case "appliance" -> ApplianceCommands.line(home, io);
            case "audit" -> new CommandLine(new AuditCommand(home, io));
            case "tasks" -> new CommandLine(new TasksCommand(home, io));
            case "pool" -> PoolCommand.line(home, io);
            case "daemon" -> new CommandLine(new DaemonCommand(home, io));
            case "host" -> HostCommands.line(home, io);
            case "doctor" -> new CommandLine(new DoctorCommand(home, io));
            case "df" -> new CommandLine(new DfCommand(home, io));
            case "prune" -> new CommandLine(new PruneCommand(home, io));
            case "completion" -> new CommandLine(new CompletionCommand(io));
            case "web" -> new CommandLine(new WebCommand(home, io));
            case "docker" -> new CommandLine(new DockerCommand(home, io));
            case "cluster" -> ClusterCommands.line(home, io);
            case "group" -> GroupCommands.line(home, io);
            case "migrate" -> new CommandLine(new MigrateCommand(home, io));
            default -> VmCommands.create(name, home, io);
        };
    }

    /** Building the options of all commands takes a quarter of a second, so one is preferred. */
    private static List<String> neededCommands(String... arguments) {
        List<String> all = CommandList.names();
        if (List.of(arguments).equals(List.of("--version"))) {
            return List.of();
        }
        // The training run builds all, so that the AOT cache has their classes.
        boolean one =
                arguments.length > 0 && all.contains(arguments[0]) && !AotTraining.isRecording();
        return one ? List.of(arguments[0]) : all;
    }

    private static int execute(Home home, HostIo io, String... arguments) {
        String[] standard = DockerAliases.translated(arguments);
        CommandLine line = parser(home, io, standard);
        return line.execute(prepared(line, standard));
    }

    /** Returns a command line that can parse and execute these arguments. */
    static CommandLine parser(Home home, HostIo io, String... arguments) {
        CommandLine line = line(home, io, neededCommands(arguments));
        line.setOut(new PrintWriter(io.out(), true, StandardCharsets.UTF_8));
        line.setErr(new PrintWriter(io.err(), true));
        line.setCaseInsensitiveEnumValuesAllowed(true);
        DebugOption.addTo(line);
        line.setExecutionStrategy(parsed -> {
            DebugOption.apply(parsed);
            for (CommandLine each : parsed.asCommandLineList()) {
                if (each.isUsageHelpRequested()) {
                    HelpExamples.install(each);
                }
            }
            return home.remote() == null
                    ? CommandAudit.execute(home, parsed)
                    : RemoteChoice.execute(parsed);
        });
        line.setParameterExceptionHandler((e, args) -> {
            if (e instanceof DockerAliases.Answer) {
                return io.fail(ErrorCode.INVALID_ARGUMENT, e.getMessage());
            }
            String command = e.getCommandLine().getCommandSpec().qualifiedName(" ");
            String meant = suggestion(e, args);
            return io.fail(
                    ErrorCode.INVALID_ARGUMENT,
                    "%s%s see '%s --help'."
                            .formatted(
                                    withoutSecrets(command, errorText(e)),
                                    meant == null ? ";" : "; " + meant,
                                    command));
        });
        line.setExecutionExceptionHandler((e, command, result) -> Failures.report(io, e));
        // An argument that starts with @ is not a file of further arguments.
        line.setExpandAtFiles(false);
        return line;
    }

    /** Returns the arguments as picocli needs them, and adds Docker's options among them. */
    static String[] prepared(CommandLine line, String... arguments) {
        String[] translated = withHelpOptions(line, arguments);
        DockerAliases.addOptions(line, translated);
        return arranged(line, translated);
    }

    /** Translates the commands {@code help} and {@code version} to their options. */
    private static String[] withHelpOptions(CommandLine line, String... typed) {
        if (typed.length == 1 && typed[0].equals("version")) {
            return new String[] {"--version"};
        }
        if (typed.length == 0 || !typed[0].equals("help")) {
            return typed;
        }
        List<String> translated = new ArrayList<>();
        CommandLine command = line;
        for (String word : List.of(typed).subList(1, typed.length)) {
            if (command.getSubcommands().isEmpty()) {
                break;
            }
            translated.add(word);
            CommandLine next = command.getSubcommands().get(word);
            if (next == null) {
                return translated.toArray(String[]::new); // picocli reports the unknown command
            }
            command = next;
        }
        translated.add("--help");
        return translated.toArray(String[]::new);
    }

    /** Returns a suggestion for an unknown command or option, as part of a message; or null. */
    private static @Nullable String suggestion(
            CommandLine.ParameterException e, String... arguments) {
        if (!(e instanceof CommandLine.UnmatchedArgumentException unmatched)) {
            return null;
        }
        CommandLine at = e.getCommandLine();
        String word = unmatched.getUnmatched().getFirst();
        boolean option = word.startsWith("-");
        if (at.getParent() == null && word.equals("system")) {
            return "use 'queztl df' or 'queztl prune';";
        }
        if (at.getParent() == null && DockerAliases.needsDockerClient(word)) {
            return "use 'docker %s' after 'export DOCKER_HOST=$(queztl docker)';".formatted(word);
        }
        String meant =
                Suggestion.of(
                        word,
                        option
                                ? at.getCommandSpec().optionsMap().keySet()
                                : at.getSubcommands().keySet());
        if (meant != null) {
            return "did you mean '%s'?".formatted(meant);
        }
        return option
                        && at.getCommandName().equals(RUN)
                        && RunArguments.followsImage(at.getCommandSpec(), List.of(arguments), word)
                ? "put options for the image's command after --;"
                : null;
    }

    private static String[] arranged(CommandLine line, String... arguments) {
        CommandLine group = line.getSubcommands().get("group");
        if (group != null && arguments.length > 1 && arguments[0].equals("group")) {
            return GroupCommands.arranged(group, arguments);
        }
        CommandLine run = line.getSubcommands().get(RUN);
        if (run == null || arguments.length == 0 || !arguments[0].equals(RUN)) {
            return arguments;
        }
        List<String> translated = new ArrayList<>(List.of(RUN));
        translated.addAll(
                RunArguments.arrange(
                        run.getCommandSpec(), List.of(arguments).subList(1, arguments.length)));
        return translated.toArray(String[]::new);
    }

    /** Where a command takes a secret, any long argument that is out of place may be one. */
    private static String withoutSecrets(String command, String error) {
        return command.matches("queztl (remote add|cluster (join|serve)|token .*)")
                ? error.replaceAll("(?<=['=])[^\\s'-][^\\s']{15,}", Secret.HIDDEN)
                : Redaction.apply(error);
    }

    /** Turns picocli's message into the start of an error message. */
    private static String errorText(CommandLine.ParameterException e) {
        if (e instanceof CommandLine.UnmatchedArgumentException unmatched
                && !unmatched.isUnknownOption()) {
            boolean command =
                    e.getCommandLine().getCommandSpec().positionalParameters().isEmpty()
                            && !e.getCommandLine().getSubcommands().isEmpty();
            return "%s '%s'"
                    .formatted(
                            command ? "unknown command" : "unexpected argument",
                            unmatched.getUnmatched().getFirst());
        }
        String message = e.getMessage();
        String m = message == null || message.isEmpty() ? "invalid arguments" : message;
        m = m.lines().findFirst().orElse(m).strip();
        if (m.endsWith(".")) {
            m = m.substring(0, m.length() - 1);
        }
        boolean lower = m.length() > 1 && Character.isLowerCase(m.charAt(1));
        return lower ? Character.toLowerCase(m.charAt(0)) + m.substring(1) : m;
    }
}
