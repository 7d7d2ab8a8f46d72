package io.queztl.api.backup;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * A VM's schedule and its last result. The components are the JSON keys of {@code queztl backup
 * schedule --json} and of REST.
 *
 * @param place without secrets; empty if the schedule cannot be read
 * @param succeeded when its last successful backup began
 * @param problem why the last attempt has failed; null if it has not
 */
public record ScheduleInfo(
        String vm,
        String id,
        String place,
        long everySeconds,
        @Nullable Retention keep,
        @Nullable Instant succeeded,
        @Nullable String problem) {}
