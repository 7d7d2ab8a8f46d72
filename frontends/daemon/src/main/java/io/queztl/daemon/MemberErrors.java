package io.queztl.daemon;

import io.queztl.base.CommandException;
import io.queztl.vmm.config.VmException;
import java.util.Map;
import java.util.function.Supplier;
import java.util.regex.Pattern;

/**
 * Reports a bad value by the name of its JSON member. REST shares the parsers of ports, disks and
 * the like with the command line, and their messages name options.
 */
final class MemberErrors {
    /** An option, unless it is part of a value that the message quotes. */
    private static final Pattern OPTION = Pattern.compile("(?<!\\S)--[a-z-]+");

    private static final Map<String, String> MEMBERS =
            Map.ofEntries(
                    Map.entry("--allow", "'allow'"),
                    Map.entry("--cpus", "'cpus'"),
                    Map.entry("--disk", "'disks'"),
                    Map.entry("--env", "'environment'"),
                    Map.entry("--hostname", "'hostName'"),
                    Map.entry("--limit", "'limits'"),
                    Map.entry("--max-cpus", "'maxCpus'"),
                    Map.entry("--max-memory", "'maxMemory'"),
                    Map.entry("--memory", "'memory'"),
                    Map.entry("--net", "'nets'"),
                    Map.entry("--persist", "'persist'"),
                    Map.entry("--publish", "'ports'"),
                    Map.entry("--ssh-key", "'sshKeys'"),
                    Map.entry("--user", "'user'"),
                    Map.entry("--volume", "'volumes'"),
                    Map.entry("--workdir", "'workingFolder'"));

    private MemberErrors() {}

    /** Runs the parser of one member; an error starts with the member's name. */
    static <T> T parse(String member, Supplier<T> parser) {
        return run("'" + member + "'", parser);
    }

    /** Runs a step that combines members; an error names members instead of options. */
    static <T> T combine(Supplier<T> step) {
        return run("", step);
    }

    /** Returns a node's error with members in place of options. */
    static CommandException translate(CommandException e) {
        return new CommandException(e.code(), message("", e), e);
    }

    private static <T> T run(String subject, Supplier<T> step) {
        try {
            return step.get();
        } catch (CommandException e) {
            throw new CommandException(e.code(), message(subject, e), e);
        } catch (VmException e) {
            throw new VmException(e.code(), message(subject, e), e);
        }
    }

    private static String message(String subject, RuntimeException e) {
        String text =
                OPTION.matcher(String.valueOf(e.getMessage()))
                        .replaceAll(option -> MEMBERS.getOrDefault(option.group(), option.group()));
        return text.startsWith(subject) ? text : subject + ": " + text;
    }
}
