package io.queztl.cli;

import io.queztl.linux.Log;
import java.util.Arrays;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/** {@code --debug}, before the command or among its options. Only the main help lists it. */
final class DebugOption {
    private static final String NAME = "--debug";

    private DebugOption() {}

    /** Applies the option if the arguments begin with it, and returns the others. */
    static String[] applyLeading(String... arguments) {
        if (arguments.length == 0 || !arguments[0].equals(NAME)) {
            return arguments;
        }
        Log.setDebug(true);
        return applyLeading(Arrays.copyOfRange(arguments, 1, arguments.length));
    }

    /** Adds it to a command and its subcommands, except those that pass their options on. */
    static void addTo(CommandLine line) {
        CommandSpec command = line.getCommandSpec();
        if (command.findOption(NAME) == null && !line.isUnmatchedOptionsArePositionalParams()) {
            command.addOption(
                    OptionSpec.builder(NAME)
                            .description("write debug lines, as QUEZTL_DEBUG=1 does")
                            .hidden(line.getParent() != null)
                            .build());
        }
        line.getSubcommands().values().forEach(DebugOption::addTo);
    }

    /** Applies the option if a parsed command has it. */
    static void apply(CommandLine.ParseResult parsed) {
        for (CommandLine.ParseResult each = parsed; each != null; each = each.subcommand()) {
            if (each.matchedOptionValue(NAME, false)) {
                Log.setDebug(true);
            }
        }
    }
}
