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

/** All commands to running VMs. */
public final class VmCommands {
    private VmCommands() {}

    private static List<VmCommand<?>> all(HostIo io) {
        return List.of(
                new StatsCommand(io),
                new StopCommand(io),
                new PauseCommand(io),
                new ResumeCommand(io),
                new ExecCommand(io),
                new ShutdownCommand(io),
                new DiskResizeCommand(io),
                new BalloonCommand(io));
    }

    /**
     * Adds them to the command line. One whose {@code @Command} name has two words, such as {@code
     * disk resize}, becomes the second below the first.
     */
    public static void addTo(CommandLine line, Home home, HostIo io) {
        line.addSubcommand(new PsCommand(io));
        line.addSubcommand(new StartCommand(io));
        line.addSubcommand(new RestartCommand(io));
        line.addSubcommand(new RmCommand(io));
        line.addSubcommand(new PruneCommand(io));
        line.addSubcommand(new RenameCommand());
        line.addSubcommand(new WaitCommand(io));
        line.addSubcommand(new InspectCommand(io));
        line.addSubcommand(new EventsCommand(io));
        line.addSubcommand(new TopCommand(io));
        line.addSubcommand(new UpdateCommand(io));
        line.addSubcommand(new ConsoleCommand(io));
        line.addSubcommand(new CpCommand(io));
        line.addSubcommand(new LogsCommand(io));
        line.addSubcommand(SnapshotCommand.line(io));
        line.addSubcommand(new RestoreCommand(io));
        line.addSubcommand(new ForkCommand(io));
        for (VmCommand<?> command : all(io)) {
            CommandSpec spec = CommandSpec.forAnnotatedObject(command);
            String[] words = spec.name().split(" ", 2);
            if (words.length == 1) {
                line.addSubcommand(spec.name(), spec);
                if (command instanceof ExecCommand) {
                    // Options behind the VM's name are the guest's.
                    Objects.requireNonNull(line.getSubcommands().get(spec.name()))
                            .setStopAtPositional(true);
                }
                continue;
            }
            if (!line.getSubcommands().containsKey(words[0])) {
                line.addSubcommand(words[0], group(words[0]));
            }
            Objects.requireNonNull(line.getSubcommands().get(words[0]))
                    .addSubcommand(words[1], spec.name(words[1]));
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
        spec[0].usageMessage().description("Commands to a running VM.");
        spec[0].mixinStandardHelpOptions(true);
        return spec[0];
    }
}
