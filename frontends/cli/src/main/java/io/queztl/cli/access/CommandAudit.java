package io.queztl.cli.access;

import io.queztl.api.backup.BackupPlace;
import io.queztl.base.CommandException;
import io.queztl.base.Secret;
import io.queztl.base.files.Home;
import io.queztl.cli.common.CommandGroup;
import io.queztl.store.access.AuditText;
import io.queztl.store.access.OwnerAudit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import picocli.CommandLine;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.ParseResult;

/** Runs a command on this host, and records it in the audit log unless it only reads. */
public final class CommandAudit {
    /** Commands that only read, serve, or work on the user's own files. */
    private static final String UNRECORDED =
            "ps|logs|wait|top|stats|df|events|audit"
                    + "|doctor|completion|web|docker|daemon|pool|(remote|offline) .*"
                    + "|(.* )?(ls|inspect|info|check|status|verify|log|disks|serve|export)"
                    + "|image (create|resize|convert)|kernel config|cluster demo|backup (files|extract)";

    /** Commands that record their changes themselves, with names that only they know. */
    private static final String SELF_RECORDING = "run|restore|fork|snapshot|prune|token .*";

    /** Commands that only show something if they have fewer arguments than this. */
    private static final Map<String, Integer> LEAST_ARGUMENTS =
            Map.of(
                    "balloon",
                    2,
                    "cluster config",
                    2,
                    "cluster label",
                    2,
                    "cluster address",
                    1,
                    "backup schedule",
                    1);

    /** Options with which those commands change something all the same. */
    private static final String SETTING = "--unset|--rm|--off|--every";

    /** Options with which a command only shows what it would do. */
    private static final String TRIALS = "--check|--dry-run";

    /** Options whose values are recorded. Those of others may be secret. */
    private static final String PLAIN_OPTIONS =
            "--(name|node|suffix|project|volume|before|to|from|into|cpus|memory|restart|ha|size|every|min|max|alias|ip|subnet"
                    + "|address|(keep|add|remove|verify)-.*|(un)?publish)";

    private CommandAudit() {}

    /** Runs a parsed command, and returns its exit status. */
    public static int execute(Home home, ParseResult parsed) {
        if (CommandLine.executeHelpRequest(parsed) instanceof Integer status) {
            return status;
        }
        ParseResult last = parsed;
        while (last.hasSubcommand()) {
            last = last.subcommand();
        }
        String command = last.commandSpec().qualifiedName(" ").replaceFirst("^queztl ?", "");
        if (!changes(command, last)) {
            return new CommandLine.RunLast().execute(parsed);
        }
        OwnerAudit audit = OwnerAudit.ofCommand(home);
        String subject = subject(home, command, last); // while its VMs exist
        int status = new CommandLine.RunLast().execute(parsed);
        if (status == 0) {
            audit.done(action(command), subject);
        } else {
            audit.failed(action(command), subject, "exit status %d.".formatted(status));
        }
        return status;
    }

    private static boolean changes(String command, ParseResult parsed) {
        List<String> options =
                parsed.matchedOptions().stream().map(OptionSpec::longestName).toList();
        if (parsed.commandSpec().userObject() instanceof CommandGroup
                || command.matches(UNRECORDED + "|" + SELF_RECORDING)
                || options.stream().anyMatch(option -> option.matches(TRIALS))) {
            return false;
        }
        return arguments(parsed).size() >= LEAST_ARGUMENTS.getOrDefault(command, 0)
                || options.stream().anyMatch(option -> option.matches(SETTING));
    }

    private static List<String> arguments(ParseResult parsed) {
        return parsed.matchedPositionalsSet().stream()
                .flatMap(each -> each.stringValues().stream())
                .toList();
    }

    private static String action(String command) {
        int space = command.lastIndexOf(' ');
        String verb = command.substring(space + 1);
        String noun = space < 0 ? "vm" : command.substring(0, space).replace(' ', '.');
        return noun + "." + (verb.equals("rm") ? "remove" : verb);
    }

    private static String subject(Home home, String command, ParseResult parsed) {
        // One has a token, and the others end with a guest's command line.
        int most =
                switch (command) {
                    case "cluster join" -> 0;
                    case "exec", "group create", "group update" -> 2;
                    default -> Integer.MAX_VALUE;
                };
        List<String> words = new ArrayList<>();
        arguments(parsed).stream()
                .filter(word -> !word.equals("--"))
                .limit(most)
                .map(word -> AuditText.vmName(home, word))
                .forEach(words::add);
        for (OptionSpec option : parsed.matchedOptionsSet()) {
            words.add(option.longestName());
            if (option.arity().max() > 0 && option.longestName().matches(PLAIN_OPTIONS)) {
                option.stringValues().forEach(value -> words.add(withoutSecrets(home, value)));
            }
        }
        return String.join(" ", words);
    }

    /** A repository of restic has more kinds of secrets than a URL. */
    private static String withoutSecrets(Home home, String value) {
        try {
            return value.startsWith("restic:") ? BackupPlace.parse(value, home).toString() : value;
        } catch (CommandException e) {
            return Secret.HIDDEN; // the command refuses it
        }
    }
}
