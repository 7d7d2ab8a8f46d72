package io.queztl.docker.cluster;

import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Selects containers for a list.
 *
 * @param filters Docker's filters; {@code before} and {@code since} are not read from here
 * @param before only containers that were created earlier; null for no limit
 * @param since only containers that were created later; null for no limit
 * @param all include those that are not running
 * @param sizes add the sizes of their disks
 */
public record ContainerQuery(
        Map<String, List<String>> filters,
        @Nullable Instant before,
        @Nullable Instant since,
        boolean all,
        boolean sizes) {}
