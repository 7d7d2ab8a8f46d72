package io.queztl.guests.kernel;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** What the messages of make and the compiler mean: the cause that helps most. */
final class BuildTrouble {
    /** Causes in the order in which they explain others, and what to do. */
    private enum Cause {
        FULL(
                "No space left on device|Disk quota exceeded",
                "there is no room left in %s; make some, and the same command goes on"),
        KILLED(
                "Killed signal terminated program|virtual memory exhausted|Cannot allocate memory",
                "this host has too little memory for the compiler; repeat it with --jobs 1"),
        UNCLEAN(
                "The source tree is not clean",
                "somebody has built in the source's folder; run 'make mrproper' there"),
        HEADER(
                "fatal error: ([^ :]+): No such file or directory",
                "the file %s is missing; install the package that has it"),
        PROGRAM(
                "(?:sh|make(?:\\[\\d+])?): (?:line )?(?:\\d+: )?([\\w.+-]+): (?:command )?not found"
                        + "|make(?:\\[\\d+])?: ([\\w.+-]+): No such file or directory",
                "the program %s is missing; install the package that has it"),
        CODE("^(\\S+\\.[chS]:\\d+(?::\\d+)?: (?:fatal )?error: .*)$", "%s"),
        LINK("^(?:ld: |\\S+ld: )(.*)$", "it cannot be linked: %s"),
        MAKE("\\*\\*\\* (.*)$", "make says: %s");

        private final Pattern pattern;
        private final String text;

        Cause(String pattern, String text) {
            this.pattern = Pattern.compile(pattern);
            this.text = text;
        }
    }

    private static final int LONGEST = 200;

    private @Nullable Cause cause;
    private String detail = "";

    /** Told of each line. */
    void accept(String line) {
        for (Cause each : Cause.values()) {
            if (cause != null && each.compareTo(cause) >= 0) {
                return;
            }
            Matcher m = each.pattern.matcher(line);
            if (m.find()) {
                cause = each;
                detail = "";
                for (int i = 1; i <= m.groupCount(); i++) {
                    detail = m.group(i) == null ? detail : m.group(i);
                }
                return;
            }
        }
    }

    /** There is no room, whatever the messages say. */
    void full() {
        cause = Cause.FULL;
    }

    /**
     * The sentence for the user.
     *
     * @param folder where make writes
     * @param log the file with all messages
     */
    CommandException exception(Path folder, Path log) {
        Cause found = cause;
        String what = found == Cause.FULL ? folder.toString() : shown(detail);
        String text =
                found == null ? "make ends without a word of why" : found.text.formatted(what);
        return new CommandException(
                ErrorCode.HOST_FAILURE,
                "the kernel cannot be built: %s (all messages are in %s).".formatted(text, log));
    }

    private static String shown(String text) {
        String plain = text.replaceAll("[^ -~]", "?");
        return plain.length() <= LONGEST ? plain : plain.substring(0, LONGEST) + "...";
    }
}
