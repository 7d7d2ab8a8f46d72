package io.queztl.api.spec;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * What a user wants otherwise than the image says, with the meaning that it has in {@code docker
 * run}.
 *
 * @param environment values by name; a variable without one is taken away
 * @param workingFolder where the command starts, null for the image's own
 * @param user as whom, null for the image's own; see {@code Account}
 * @param entrypoint what runs in place of the image's entry point and of its command; an empty text
 *     for none; null for the image's own
 */
public record ImageOverrides(
        Map<String, Optional<String>> environment,
        @Nullable String workingFolder,
        @Nullable String user,
        @Nullable String entrypoint) {
    /** All as the image says. */
    public static final ImageOverrides NONE = new ImageOverrides(Map.of(), null, null, null);

    /** Checks where the command starts. */
    public ImageOverrides {
        if (workingFolder != null && !workingFolder.startsWith("/")) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--workdir takes a path that starts with /, not '%s'."
                            .formatted(workingFolder));
        }
    }

    /** The same for words that are the whole command: the image's entry point is not run. */
    public ImageOverrides withoutEntrypoint() {
        return new ImageOverrides(environment, workingFolder, user, "");
    }

    /** The image's configuration with them. */
    public ImageConfig applyTo(ImageConfig config) {
        Map<String, String> variables = new LinkedHashMap<>(config.environment());
        environment.forEach((name, value) ->
                value.ifPresentOrElse(v -> variables.put(name, v), () -> variables.remove(name)));
        String program = entrypoint;
        return new ImageConfig(
                program == null
                        ? config.entrypoint()
                        : program.isEmpty() ? List.of() : List.of(program),
                program == null ? config.command() : List.of(),
                variables,
                workingFolder == null ? config.workingFolder() : workingFolder,
                user == null ? config.user() : user,
                config.volumes(),
                config.ports(),
                config.layers(),
                config.health(),
                config.stopSignal());
    }
}
