package io.queztl.guests.stock;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.zip.CRC32;
import org.jspecify.annotations.Nullable;

/**
 * Where apt looks for packages: the host's own sources, or those of a file that {@code
 * QUEZTL_APT_SOURCES} names, for hosts whose distribution is another or whose sources are not to be
 * asked.
 *
 * @param file in one of apt's formats (sources.list(5)), or null for the host's
 * @param key differs for different contents of such a file; empty for the host's
 */
public record AptSources(@Nullable Path file, String key) {
    /** The variable that names a file. */
    public static final String VARIABLE = "QUEZTL_APT_SOURCES";

    /**
     * What the environment says.
     *
     * @throws CommandException if it names no file of sources
     */
    public static AptSources of(Home home) {
        String name = home.environment().getOrDefault(VARIABLE, "");
        if (name.isEmpty()) {
            return new AptSources(null, "");
        }
        Path file = Path.of(name).toAbsolutePath();
        if (!name.endsWith(".list") && !name.endsWith(".sources")) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "%s names %s; apt wants the format in the name: .list or .sources."
                            .formatted(VARIABLE, name));
        }
        try {
            CRC32 sum = new CRC32();
            sum.update(Files.readAllBytes(file));
            return new AptSources(file, "-%08x".formatted(sum.getValue()));
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "%s names %s, which cannot be read (%s)."
                            .formatted(VARIABLE, name, CacheFolder.reason(e)),
                    e);
        }
    }

    /** Options of apt that say so. */
    List<String> options() {
        return file == null
                ? List.of()
                : List.of("Dir::Etc::sourcelist=" + file, "Dir::Etc::sourceparts=/nonexistent");
    }
}
