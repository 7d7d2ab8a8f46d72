package io.queztl.cli.vm;

import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.image.DiskCommand;
import io.queztl.cli.snapshot.ForkCommand;
import io.queztl.cli.snapshot.RestoreCommand;
import io.queztl.cli.snapshot.SnapshotCommand;
import picocli.CommandLine;

/** Builds the commands that act on existing VMs. */
public final class VmCommands {
    private VmCommands() {}

    /** Builds the command with a name from {@code queztl --help}. */
    public static CommandLine create(String name, Home home, HostIo io) {
        return switch (name) {
            case "ps" -> new CommandLine(new PsCommand(home, io));
            case "start" -> new CommandLine(new StartCommand(home, io));
            case "restart" -> new CommandLine(new RestartCommand(home, io));
            case "rm" -> new CommandLine(new RmCommand(home, io));
            case "shell" -> new CommandLine(new ShellCommand(home, io));
            case "rename" -> new CommandLine(new RenameCommand(home, io));
            case "import" -> new CommandLine(new ImportCommand(home, io));
            case "export" -> new CommandLine(new ExportCommand(home, io));
            case "wait" -> new CommandLine(new WaitCommand(home, io));
            case "inspect" -> new CommandLine(new InspectCommand(home, io));
            case "events" -> new CommandLine(new EventsCommand(home, io));
            case "top" -> new CommandLine(new TopCommand(home, io));
            case "update" -> new CommandLine(new UpdateCommand(home, io));
            case "console" -> new CommandLine(new ConsoleCommand(home, io));
            case "screen" -> new CommandLine(new ScreenCommand(home, io));
            case "screenshot" -> new CommandLine(new ScreenshotCommand(home, io));
            case "cp" -> new CommandLine(new CpCommand(home, io));
            case "logs" -> new CommandLine(new LogsCommand(home, io));
            case "restore" -> new CommandLine(new RestoreCommand(home, io));
            case "fork" -> new CommandLine(new ForkCommand(home, io));
            case "stats" -> new CommandLine(new StatsCommand(home, io));
            case "stop" -> new CommandLine(new StopCommand(home, io));
            case "pause" -> new CommandLine(new PauseCommand(home, io));
            case "resume" -> new CommandLine(new ResumeCommand(home, io));
            case "shutdown" -> new CommandLine(new ShutdownCommand(home, io));
            case "balloon" -> new CommandLine(new BalloonCommand(home, io));
            case "snapshot" -> SnapshotCommand.line(home, io);
            // Options after the VM's name belong to the guest's command.
            case "exec" -> new CommandLine(new ExecCommand(home, io)).setStopAtPositional(true);
            case "disk" ->
                    new CommandLine(new DiskCommand(home, io))
                            .addSubcommand(new DiskResizeCommand(home, io));
            default -> throw new IllegalArgumentException("unknown command " + name);
        };
    }
}
