package io.queztl.store.vm;

import io.queztl.api.spec.HealthCheck;
import io.queztl.api.spec.Restart;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The content of {@code vm.json}: what is stored of a VM besides its name and description.
 *
 * @param created when the VM was created
 * @param folder where the relative paths of its description start
 * @param restart its restart policy
 * @param wanted it has been started, and not stopped since
 * @param labels free-form metadata from its creator
 * @param health its complete health check; null for none
 */
public record VmMetadata(
        Instant created,
        Path folder,
        Restart restart,
        boolean wanted,
        Map<String, String> labels,
        @Nullable HealthCheck health) {
    /** Copies the labels. */
    public VmMetadata {
        labels = Map.copyOf(labels);
    }

    /** Creates metadata without a health check. */
    public VmMetadata(
            Instant created,
            Path folder,
            Restart restart,
            boolean wanted,
            Map<String, String> labels) {
        this(created, folder, restart, wanted, labels, null);
    }

    /** Returns the metadata of a new VM that starts now. */
    public static VmMetadata now(Restart restart) {
        return new VmMetadata(Instant.now(), Path.of("").toAbsolutePath(), restart, true, Map.of());
    }

    /** Returns a copy with another value of {@code wanted}. */
    public VmMetadata wanted(boolean now) {
        return new VmMetadata(created, folder, restart, now, labels, health);
    }

    /** Returns a copy whose relative paths start in another folder. */
    public VmMetadata in(Path other) {
        return new VmMetadata(created, other, restart, wanted, labels, health);
    }

    /** Returns a copy with another health check. */
    public VmMetadata with(@Nullable HealthCheck check) {
        return new VmMetadata(created, folder, restart, wanted, labels, check);
    }

    /** Returns a copy with another restart policy. */
    public VmMetadata with(Restart other) {
        return new VmMetadata(created, folder, other, wanted, labels, health);
    }
}
