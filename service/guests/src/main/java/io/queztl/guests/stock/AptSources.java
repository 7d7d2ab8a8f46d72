package io.queztl.guests.stock;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.zip.CRC32;
import org.jspecify.annotations.Nullable;

/**
 * Where apt looks for packages: the host's sources, or the file named by {@code
 * QUEZTL_APT_SOURCES}, for hosts that run another distribution or whose sources should not be used.
 *
 * @param file in one of apt's formats (sources.list(5)), or null for the host's sources
 * @param key a cache key derived from the file's contents; empty for the host's sources
 */
public record AptSources(@Nullable Path file, String key) {
    /** The environment variable that names the file. */
    public static final String VARIABLE = "QUEZTL_APT_SOURCES";

    /**
     * Returns the sources that the environment selects.
     *
     * @throws CommandException if the variable does not name a readable sources file
     */
    public static AptSources of(Home home) {
        String name = home.environment().getOrDefault(VARIABLE, "");
        if (name.isEmpty()) {
            return new AptSources(null, "");
        }
        if (!MirrorPackages.named(home).isEmpty()) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "both %s and %s are set; unset one of them."
                            .formatted(VARIABLE, MirrorPackages.VARIABLE));
        }
        Path file = Path.of(name).toAbsolutePath();
        if (!name.endsWith(".list") && !name.endsWith(".sources")) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "invalid %s file %s: apt requires a name that ends in .list or .sources."
                            .formatted(VARIABLE, name));
        }
        try {
            CRC32 sum = new CRC32();
            sum.update(Files.readAllBytes(file));
            return new AptSources(file, "-%08x".formatted(sum.getValue()));
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "cannot read the %s file %s (%s).".formatted(VARIABLE, name, Reasons.of(e)),
                    e);
        }
    }

    /** Returns the apt options that select these sources. */
    List<String> options() {
        return file == null
                ? List.of()
                : List.of("Dir::Etc::sourcelist=" + file, "Dir::Etc::sourceparts=/nonexistent");
    }
}
