package io.queztl.cli.report;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.HostIo;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** Where {@code --report [FILE]} writes: a new file for its owner alone, or standard output. */
public final class ReportFile {
    /** The help of the option. */
    public static final String HELP =
            "write an archive for a bug report, without secrets, to a new FILE (default:"
                    + " queztl-report-TIME.tar.gz; - is standard output)";

    private static final String CONTENTS =
            """
            queztl: the report has Queztl's version, doctor's findings, facts about this host and \
            Queztl's variables, the VMs' definitions, states and events, the cluster's status, and \
            the ends of Queztl's logs.
            queztl: it has no tokens, passwords or keys, and nothing of guests' output, commands, or \
            values of variables and labels. It does have names, paths and addresses; read it before \
            you send it.
            """;

    private final HostIo io;
    private final @Nullable Path file;

    /**
     * Checks the option's value before the report is collected.
     *
     * @param given empty for the default
     */
    public ReportFile(String given, HostIo io) {
        this.io = io;
        file =
                given.equals("-")
                        ? null
                        : Path.of(given.isEmpty() ? usual() : given).toAbsolutePath();
        if (file == null && io.onTerminal()) {
            throw CommandException.usage(
                    "cannot write the report to a terminal; redirect the output, or name a file.");
        }
        if (file != null && Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
            throw taken(file);
        }
        if (file != null && !Files.isWritable(file.resolveSibling("."))) {
            throw failed(file, "its folder is missing or not writable");
        }
    }

    private static String usual() {
        return "queztl-report-%s.tar.gz"
                .formatted(
                        DateTimeFormatter.ofPattern("yyyyMMdd-HHmmss", Locale.ROOT)
                                .withZone(ZoneOffset.UTC)
                                .format(Instant.now()));
    }

    /** Writes the archive, prints its path, and says what it has. */
    public void write(byte[] archive) throws IOException {
        if (file == null) {
            io.out().write(archive);
            io.out().flush();
        } else {
            try {
                if (!DurableFiles.create(file, archive)) {
                    throw taken(file);
                }
            } catch (IOException e) {
                throw failed(file, Reasons.of(e));
            }
            io.lines().println(file);
        }
        io.err().print(CONTENTS);
    }

    private static CommandException taken(Path file) {
        return new CommandException(
                ErrorCode.CONFLICT,
                "cannot write the report: %s exists; delete it, or name another file."
                        .formatted(file));
    }

    private static CommandException failed(Path file, String reason) {
        return new CommandException(
                ErrorCode.HOST_FAILURE,
                "cannot write the report to %s: %s; name another file with --report FILE."
                        .formatted(file, reason));
    }
}
