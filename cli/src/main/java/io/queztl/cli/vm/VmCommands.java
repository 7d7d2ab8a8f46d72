package io.queztl.cli.vm;

import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.snapshot.ForkCommand;
import io.queztl.cli.snapshot.RestoreCommand;
import io.queztl.cli.snapshot.SnapshotCommand;
import java.util.List;
import java.util.Objects;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;

/** Registers the commands that act on existing VMs. */
public final class VmCommands {
    private VmCommands() {}

    private static List<VmCommand> all(Home home, HostIo io) {
        return List.of(
                new StatsCommand(home, io),
                new StopCommand(home, io),
                new PauseCommand(home, io),
                new ResumeCommand(home, io),
                new ExecCommand(home, io),
                new ShutdownCommand(home, io),
                new DiskResizeCommand(home, io),
                new BalloonCommand(home, io));
    }

    /**
     * Adds the commands to a command line. A {@code @Command} name of two words, such as {@code
     * disk resize}, becomes a subcommand of the first word.
     */
    public static void addTo(CommandLine line, Home home, HostIo io) {
        line.addSubcommand(new PsCommand(home, io));
        line.addSubcommand(new StartCommand(home, io));
        line.addSubcommand(new RestartCommand(home, io));
        line.addSubcommand(new RmCommand(home, io));
        line.addSubcommand(new PruneCommand(home, io));
        line.addSubcommand(new RenameCommand(home, io));
        line.addSubcommand(new WaitCommand(home, io));
        line.addSubcommand(new InspectCommand(home, io));
        line.addSubcommand(new EventsCommand(home, io));
        line.addSubcommand(new TopCommand(home, io));
        line.addSubcommand(new UpdateCommand(home, io));
        line.addSubcommand(new ConsoleCommand(home, io));
        line.addSubcommand(new CpCommand(home, io));
        line.addSubcommand(new LogsCommand(home, io));
        line.addSubcommand(SnapshotCommand.line(home, io));
        line.addSubcommand(new RestoreCommand(home, io));
        line.addSubcommand(new ForkCommand(home, io));
        for (VmCommand command : all(home, io)) {
            CommandSpec spec = CommandSpec.forAnnotatedObject(command);
            String[] parts = spec.name().split(" ", 2);
            if (parts.length == 1) {
                line.addSubcommand(spec.name(), spec);
                if (command instanceof ExecCommand) {
                    // Options after the VM's name belong to the guest's command.
                    Objects.requireNonNull(line.getSubcommands().get(spec.name()))
                            .setStopAtPositional(true);
                }
                continue;
            }
            if (!line.getSubcommands().containsKey(parts[0])) {
                line.addSubcommand(parts[0], group(parts[0]));
            }
            Objects.requireNonNull(line.getSubcommands().get(parts[0]))
                    .addSubcommand(parts[1], spec.name(parts[1]));
        }
    }

    private static CommandSpec group(String name) {
        CommandSpec[] spec = new CommandSpec[1];
        Runnable missing =
                () -> {
                    throw new CommandLine.ParameterException(
                            spec[0].commandLine(), "no command given");
                };
        spec[0] = CommandSpec.wrapWithoutInspection(missing).name(name);
        spec[0].usageMessage().description("Commands for a running VM.");
        spec[0].mixinStandardHelpOptions(true);
        return spec[0];
    }
}
