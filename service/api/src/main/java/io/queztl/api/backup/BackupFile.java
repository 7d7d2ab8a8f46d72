package io.queztl.api.backup;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * A file in a backup. The components are the JSON keys of {@code queztl backup files --json} and of
 * REST.
 *
 * @param type {@code file}, {@code folder}, {@code link} or {@code special}
 * @param mode its permissions, in octal
 * @param target of a symbolic link
 */
public record BackupFile(
        String path,
        String type,
        long bytes,
        String mode,
        Instant modified,
        @Nullable String target) {}
