package io.queztl.api.spec;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The user's overrides of an image's configuration, with the meaning that they have in {@code
 * docker run}.
 *
 * @param environment values by name; an empty value removes the variable
 * @param workingFolder the working directory; null for the image's
 * @param user {@code USER[:GROUP]}; null for the image's
 * @param entrypoint replaces the image's entry point and command; empty for none; null for the
 *     image's
 */
public record ImageOverrides(
        Map<String, Optional<String>> environment,
        @Nullable String workingFolder,
        @Nullable String user,
        @Nullable String entrypoint) {
    /** No overrides. */
    public static final ImageOverrides NONE = new ImageOverrides(Map.of(), null, null, null);

    /** Checks the working directory. */
    public ImageOverrides {
        if (workingFolder != null && !workingFolder.startsWith("/")) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--workdir takes a path that starts with /, not '%s'."
                            .formatted(workingFolder));
        }
    }

    /** Returns a copy that does not run the image's entry point. */
    public ImageOverrides withoutEntrypoint() {
        return new ImageOverrides(environment, workingFolder, user, "");
    }

    /** Returns the image's configuration with these overrides. */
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
