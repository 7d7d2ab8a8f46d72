package io.queztl.store.vm;

import io.queztl.api.spec.HealthCheck;
import io.queztl.api.spec.Restart;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * What is kept of a VM beside its name and its description.
 *
 * @param created when
 * @param folder where the relative paths of its description begin
 * @param restart when it is started again by itself
 * @param wanted it is meant to run: somebody has started it, and nobody stopped it since
 * @param labels of whoever made it, for whoever looks for it
 * @param health how it is found out whether it is well; null if nobody wants to know
 */
public record VmMetadata(
        Instant created,
        Path folder,
        Restart restart,
        boolean wanted,
        Map<String, String> labels,
        @Nullable HealthCheck health) {
    /** The labels stay as they are now. */
    public VmMetadata {
        labels = Map.copyOf(labels);
    }

    /** One whose health nobody wants to know. */
    public VmMetadata(
            Instant created,
            Path folder,
            Restart restart,
            boolean wanted,
            Map<String, String> labels) {
        this(created, folder, restart, wanted, labels, null);
    }

    /** A new VM that is to start now. */
    public static VmMetadata now(Restart restart) {
        return new VmMetadata(Instant.now(), Path.of("").toAbsolutePath(), restart, true, Map.of());
    }

    /** The same VM, wanted or not. */
    public VmMetadata wanted(boolean now) {
        return new VmMetadata(created, folder, restart, now, labels, health);
    }

    /** The same VM, of whose health something else is to be known. */
    public VmMetadata with(@Nullable HealthCheck check) {
        return new VmMetadata(created, folder, restart, wanted, labels, check);
    }

    /** The same VM, started again at other times. */
    public VmMetadata with(Restart other) {
        return new VmMetadata(created, folder, other, wanted, labels, health);
    }
}
