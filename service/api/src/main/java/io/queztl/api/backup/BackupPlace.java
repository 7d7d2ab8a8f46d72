package io.queztl.api.backup;

import io.queztl.base.CommandException;
import io.queztl.base.Secret;
import io.queztl.base.files.Home;
import io.queztl.linux.Sha256;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Where backups are stored.
 *
 * @param location the absolute path of a folder, or {@code restic:REPOSITORY}
 * @param variables restic's password and credentials; if there are none, the daemon's apply
 */
public record BackupPlace(String location, Map<String, Secret> variables) {
    private static final String RESTIC = "restic:";

    /** A parameter in a connection string of rclone. */
    private static final String RCLONE_SECRET =
            "(,\\w*(?:pass|secret|token|key)\\w*=)(?:'[^']*'|\"[^\"]*\"|[^,:]*)";

    private static final Pattern VARIABLE =
            Pattern.compile("(RESTIC|AWS|AZURE|B2|GOOGLE|OS|ST|RCLONE)_\\w+");

    /** Checks the location and the names of the variables. */
    public BackupPlace {
        variables = Map.copyOf(variables);
        if (!location.matches("(/|restic:(/|\\w+:))\\P{Cc}*")) {
            throw CommandException.usage(
                    "invalid place for backups; expected the absolute path of a folder, or restic:REPOSITORY.");
        }
        if (!variables.keySet().stream().allMatch(BackupPlace::isForRestic)) {
            throw CommandException.usage("a place for backups takes only restic's variables.");
        }
    }

    /** Returns whether a variable of the environment configures restic or its storage. */
    public static boolean isForRestic(String variable) {
        return VARIABLE.matcher(variable).matches();
    }

    /**
     * Reads what a user has typed, with this process's working directory and a Home's variables.
     */
    public static BackupPlace parse(String text, Home home) {
        if (home.remote() != null) {
            return new BackupPlace(text, Map.of()); // this host's paths and credentials stay here
        }
        if (!text.startsWith(RESTIC)) {
            return new BackupPlace(absolute(text), Map.of());
        }
        Map<String, String> variables = new HashMap<>(home.environment());
        variables.keySet().removeIf(name -> !isForRestic(name));
        variables.replaceAll(FileVariables::absolute);
        Map<String, Secret> secrets = new HashMap<>();
        variables.forEach((name, value) -> secrets.put(name, Secret.of(value)));
        return new BackupPlace(RESTIC + absolute(text.substring(RESTIC.length())), secrets);
    }

    /** Leaves a URL as it is, so that {@code s3:…} never becomes a local folder. */
    private static String absolute(String text) {
        return text.isEmpty() || text.matches("\\w+:.*")
                ? text
                : Path.of(text).toAbsolutePath().toString();
    }

    /** Returns restic's repository; null for a folder. */
    public @Nullable String repository() {
        return location.startsWith(RESTIC) ? location.substring(RESTIC.length()) : null;
    }

    /** Returns what identifies the place, whatever its secrets and surplus slashes. */
    public String key() {
        return Sha256.hex(toString().replaceAll("/\\.(?=/|$)", "").replaceAll("/+(?=/|$)", ""));
    }

    /** Returns it as it is listed. */
    public BackupPlace withoutSecrets() {
        return new BackupPlace(toString(), Map.of());
    }

    /** Returns the location without secrets. */
    @Override
    public String toString() {
        return location.replaceFirst("(://[^/:\\[]*):(?!\\d{1,5}/).*@", "$1@")
                .replaceAll(RCLONE_SECRET, "$1" + Secret.HIDDEN);
    }
}
