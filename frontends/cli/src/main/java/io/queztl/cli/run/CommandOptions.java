package io.queztl.cli.run;

import io.queztl.api.spec.ImageOverrides;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options that change the command of an image, for a VM or the members of a group. */
final class CommandOptions {
    @Mixin private EnvironmentOptions variables = new EnvironmentOptions();

    @Option(
            names = {"-w", "--workdir"},
            paramLabel = "PATH",
            description = "the command's working directory")
    private @Nullable String workingFolder;

    @Option(
            names = "--entrypoint",
            paramLabel = "PROGRAM",
            description = "replace the image's entry point; COMMAND supplies its arguments")
    private @Nullable String entrypoint;

    /** For picocli. */
    CommandOptions() {}

    /** Whether any of these options is given. */
    boolean given() {
        return variables.given() || workingFolder != null || hasEntrypoint();
    }

    boolean hasEntrypoint() {
        return entrypoint != null;
    }

    /**
     * Returns overrides with what the options say; the rest stays.
     *
     * @param user the value of {@code --user}, or null
     * @param host this host's environment
     * @throws CommandException if a variable or a file of variables is invalid
     */
    ImageOverrides applyTo(ImageOverrides old, @Nullable String user, Map<String, String> host) {
        Map<String, Optional<String>> environment = new LinkedHashMap<>(old.environment());
        environment.putAll(variables.read(host));
        return new ImageOverrides(
                environment,
                workingFolder == null ? old.workingFolder() : workingFolder,
                user == null ? old.user() : user,
                entrypoint == null ? old.entrypoint() : entrypoint);
    }
}
