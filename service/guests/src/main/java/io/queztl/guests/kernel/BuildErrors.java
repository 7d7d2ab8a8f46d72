package io.queztl.guests.kernel;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Finds the most helpful cause of a failed build in the output of make and the compiler. */
final class BuildErrors {
    /** Known causes with their remedies; an earlier one explains the later ones. */
    private enum Cause {
        FULL(
                "No space left on device|Disk quota exceeded",
                "no space left in %s; free some and run the same command to resume"),
        KILLED(
                "Killed signal terminated program|virtual memory exhausted|Cannot allocate memory",
                "the compiler ran out of memory; retry with --jobs 1"),
        UNCLEAN(
                "The source tree is not clean",
                "the source folder has output from an earlier build; run 'make mrproper' there"),
        HEADER(
                "fatal error: ([^ :]+): No such file or directory",
                "the file %s is missing; install the package that provides it"),
        PROGRAM(
                "(?:sh|make(?:\\[\\d+])?): (?:line )?(?:\\d+: )?([\\w.+-]+): (?:command )?not found"
                        + "|make(?:\\[\\d+])?: ([\\w.+-]+): No such file or directory",
                "the program %s is missing; install the package that provides it"),
        CODE("^(\\S+\\.[chS]:\\d+(?::\\d+)?: (?:fatal )?error: .*)$", "%s"),
        LINK("^(?:ld: |\\S+ld: )(.*)$", "linking failed: %s"),
        MAKE("\\*\\*\\* (.*)$", "make failed: %s");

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

    /** Examines one line of output. */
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

    /** Records a full disk as the cause, whatever the output says. */
    void full() {
        cause = Cause.FULL;
    }

    /**
     * Returns the error for the user.
     *
     * @param folder where make writes
     * @param log the file with the full output
     */
    CommandException exception(Path folder, Path log) {
        Cause found = cause;
        String what = found == Cause.FULL ? folder.toString() : shown(detail);
        String text =
                found == null ? "make failed without an error message" : found.text.formatted(what);
        return new CommandException(
                ErrorCode.HOST_FAILURE,
                "cannot build the kernel: %s (the full output is in %s).".formatted(text, log));
    }

    private static String shown(String text) {
        String plain = text.replaceAll("[^ -~]", "?");
        return plain.length() <= LONGEST ? plain : plain.substring(0, LONGEST) + "...";
    }
}
