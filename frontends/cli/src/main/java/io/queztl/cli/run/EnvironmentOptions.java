package io.queztl.cli.run;

import static io.queztl.base.CommandException.usage;

import io.queztl.api.spec.UserText;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import picocli.CommandLine.Option;

/** Variables for a command of a guest, as {@code docker run} and {@code docker exec} take them. */
public final class EnvironmentOptions {
    private static final int MAX_FILE_BYTES = 1 << 20;

    @Option(
            names = {"-e", "--env"},
            paramLabel = "NAME[=VALUE]",
            description =
                    "set an environment variable of the command; without a value it is"
                            + " copied from this host")
    private List<String> variables = new ArrayList<>();

    @Option(
            names = "--env-file",
            paramLabel = "FILE",
            description = "read environment variables from a file, one per line")
    private List<String> variableFiles = new ArrayList<>();

    /** For picocli. */
    public EnvironmentOptions() {}

    /** Whether any of these options is given. */
    boolean given() {
        return !variables.isEmpty() || !variableFiles.isEmpty();
    }

    /**
     * Returns the values by name; an empty value unsets a variable.
     *
     * @param host this host's environment
     * @throws CommandException if a variable or a file of variables is invalid
     */
    public Map<String, Optional<String>> read(Map<String, String> host) {
        Map<String, Optional<String>> environment = new LinkedHashMap<>();
        for (String file : variableFiles) {
            for (String line : lines(file)) {
                String variable = line.stripLeading();
                if (variable.isEmpty() || variable.startsWith("#")) {
                    continue;
                }
                String name = variable.split("=", 2)[0];
                if (name.isEmpty() || name.chars().anyMatch(Character::isWhitespace)) {
                    throw usage(
                            "--env-file: %s has a line that is not NAME=VALUE: '%s'."
                                    .formatted(file, variable));
                }
                // Only on the command line does a name without a value unset a variable.
                if (variable.indexOf('=') >= 0 || host.containsKey(name)) {
                    put(environment, variable, host);
                }
            }
        }
        for (String variable : variables) {
            if (variable.isEmpty() || variable.startsWith("=")) {
                throw usage("--env takes NAME=VALUE or NAME, not '%s'.".formatted(variable));
            }
            put(environment, variable, host);
        }
        return environment;
    }

    private static void put(
            Map<String, Optional<String>> environment, String variable, Map<String, String> host) {
        int equals = variable.indexOf('=');
        if (equals < 0) {
            environment.put(variable, Optional.ofNullable(host.get(variable)));
        } else {
            environment.put(
                    variable.substring(0, equals), Optional.of(variable.substring(equals + 1)));
        }
    }

    private static List<String> lines(String file) {
        try (InputStream in = Files.newInputStream(Path.of(file))) {
            byte[] bytes = in.readNBytes(MAX_FILE_BYTES + 1);
            if (bytes.length > MAX_FILE_BYTES) {
                throw usage(
                        "--env-file: %s is not a file of variables: it has more than 1 MiB."
                                .formatted(file));
            }
            return UserText.decode(bytes).lines().toList();
        } catch (UserText.EncodingException e) {
            throw usage("--env-file: %s is %s.".formatted(file, e.getMessage()));
        } catch (InvalidPathException e) {
            throw usage("--env-file: '%s' is not a valid path.".formatted(file));
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--env-file: %s cannot be read: %s.".formatted(file, Reasons.of(e)),
                    e);
        }
    }
}
