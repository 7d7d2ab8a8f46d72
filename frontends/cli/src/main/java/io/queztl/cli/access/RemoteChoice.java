package io.queztl.cli.access;

import io.queztl.api.appliance.ApplianceService;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;

/**
 * Where a command line acts: {@code --remote NAME} before the command, or {@code QUEZTL_REMOTE}.
 *
 * @param remote null for this host
 * @param arguments without the option
 */
public record RemoteChoice(@Nullable String remote, List<String> arguments) {
    /** The name of this host. */
    static final String LOCAL = "local";

    private static final String OPTION = "--remote";

    /** Commands that ignore the variable. Programs start the daemon with their own environment. */
    private static final String ALWAYS_LOCAL = "remote|daemon|completion";

    /** The commands that use nothing of their node but its services. All others are refused. */
    private static final String SUPPORTED =
            "run|ps|stop|exec|shell|cp|logs|console|screenshot|start|restart|rm|rename|migrate"
                    + "|wait|restore|fork|pause|resume|shutdown|update|balloon|top|stats|inspect|events"
                    + "|audit|tasks|disk resize|(group|backup|network|volume|token|appliance)( .*)?"
                    + "|snapshot( (ls|inspect|rm|export|import))?|image( (pull|push|tag|ls|rm))?"
                    + "|cluster( (init|token|join|status|config|label|drain|failover|shutdown|leave|recover))?";

    /** Returns whether {@link #of} needs to be asked; every start of a VM passes here. */
    public static boolean isPossible(Home home, String... typed) {
        return !variable(home).isEmpty() || typed.length > 0 && typed[0].startsWith(OPTION);
    }

    private static String variable(Home home) {
        return home.environment().getOrDefault("QUEZTL_REMOTE", "");
    }

    /** Reads the choice. */
    public static RemoteChoice of(Home home, String... typed) {
        List<String> all = List.of(typed);
        String first = all.isEmpty() ? "" : all.getFirst();
        if (first.equals(OPTION) && all.size() > 1) {
            return named(all.get(1), all.subList(2, all.size()));
        }
        if (first.startsWith(OPTION + "=")) {
            return named(first.substring(OPTION.length() + 1), all.subList(1, all.size()));
        }
        return named(
                variable(home).isEmpty() || first.matches(ALWAYS_LOCAL) ? LOCAL : variable(home),
                all);
    }

    private static RemoteChoice named(String name, List<String> arguments) {
        return new RemoteChoice(name.equals(LOCAL) ? null : name, arguments);
    }

    /** Returns the command's Home. The processes that it starts do not get the variable. */
    public Home applyTo(Home home) {
        Map<String, String> environment = new HashMap<>(home.environment());
        environment.remove("QUEZTL_REMOTE");
        Home local = new Home(environment);
        return remote == null ? local : local.withRemote(remote);
    }

    private static String onAppliance(String name) {
        String command = name.substring("queztl ".length());
        return ApplianceService.MAINTENANCE.contains(command)
                ? " (on an appliance: 'appliance %s')".formatted(command)
                : "";
    }

    /** Runs a command for a remote, unless it would act on this host. */
    public static int execute(CommandLine.ParseResult parsed) {
        if (CommandLine.executeHelpRequest(parsed) instanceof Integer status) {
            return status;
        }
        CommandLine command = parsed.asCommandLineList().getLast();
        String name = command.getCommandSpec().qualifiedName(" ");
        if (!name.matches("queztl( (" + SUPPORTED + "))?")) {
            throw new CommandLine.ExecutionException(
                    command,
                    name,
                    CommandException.usage(
                            "'%s' does not work on a remote; run it on the node%s, or here with '--remote local' before the command."
                                    .formatted(name, onAppliance(name))));
        }
        return new CommandLine.RunLast().execute(parsed);
    }
}
