package io.queztl.api.cluster;

import io.queztl.base.CommandException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The names of nodes. */
public final class NodeName {
    private static final Pattern FORM = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,62}");

    private NodeName() {}

    /**
     * Returns a name.
     *
     * @throws CommandException if it is invalid
     */
    public static String require(String name) {
        if (!FORM.matcher(name).matches()) {
            throw CommandException.usage(
                    "invalid node name '%s'; give --name up to 63 letters, digits, '.', '_' and '-', beginning with a letter or digit."
                            .formatted(name));
        }
        return name;
    }

    /** Returns a valid name: the given one, or else the host's. */
    public static String orHostName(@Nullable String given) throws IOException {
        return require(
                given != null
                        ? given
                        : Files.readString(Path.of("/proc/sys/kernel/hostname")).strip());
    }
}
