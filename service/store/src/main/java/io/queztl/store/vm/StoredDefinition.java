package io.queztl.store.vm;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Objects;

/**
 * A {@link VmDefinition} in the folder of a persistent VM. The spec is in {@code spec.json};
 * restart policy, labels and folder are in {@code vm.json}. The requested health check has a file
 * of its own, because {@code vm.json} holds only complete checks, and the image that completes one
 * may not be pulled before the first start.
 */
public final class StoredDefinition {
    private static final String HEALTH_CHECK = "healthcheck.json";
    private static final String PLACEMENT = "placement.json";

    private StoredDefinition() {}

    /** The content of {@link #HEALTH_CHECK}. */
    public record Requested(HealthCheckSpec health) {}

    /**
     * Stores a new VM, which has no name yet.
     *
     * @param filling adds files that appear atomically with the VM
     */
    public static <E extends Exception> StoredVm create(
            Home home, String id, VmDefinition definition, VmStore.Filling<E> filling) throws E {
        Path folder = Objects.requireNonNullElse(definition.folder(), Path.of(""));
        VmMetadata metadata =
                new VmMetadata(
                        Instant.now(),
                        folder.toAbsolutePath(),
                        definition.restart(),
                        false,
                        definition.labels(),
                        definition.health() == null ? null : definition.health().check());
        Requested requested =
                new Requested(
                        Objects.requireNonNullElse(definition.health(), HealthCheckSpec.NONE));
        VmFile.checkSize(requested, "the arguments of the VM's health check");
        return VmStore.of(home)
                .create(
                        id,
                        metadata,
                        VmSpecJson.write(definition.spec().named(null), home),
                        vm -> {
                            if (definition.health() != null
                                    || definition.effectiveHealth() != null) {
                                VmFile.write(vm.folder().resolve(HEALTH_CHECK), requested);
                            }
                            if (!definition.placement().isDefault()) {
                                VmFile.write(
                                        vm.folder().resolve(PLACEMENT), definition.placement());
                            }
                            filling.fill(vm);
                        });
    }

    /**
     * Returns whether a disk file that the user has named, and that the VM writes, is the same
     * storage on all nodes. {@code --ha=unfenced} declares that.
     */
    public static boolean sharesDisk(StoredVm vm, Path file) {
        return !file.startsWith(vm.folder()) && placement(vm).ha() == PlacementSpec.Ha.UNFENCED;
    }

    /**
     * Reads the placement of a VM.
     *
     * @throws CommandException if its file is damaged: a VM that fails over must not run without
     *     its lease
     */
    public static PlacementSpec placement(StoredVm vm) {
        Path file = vm.folder().resolve(PLACEMENT);
        try {
            return VmFile.read(file, PlacementSpec.class);
        } catch (NoSuchFileException e) {
            return PlacementSpec.DEFAULT;
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot read %s: %s; restore the file, or remove the VM."
                            .formatted(file, Reasons.of(e)),
                    e);
        }
    }

    /** Completes a folder that is not yet a VM's, so that {@link #read} can read it. */
    public static void write(StoredVm draft, VmMetadata metadata, String description)
            throws IOException {
        DurableFiles.write(draft.description(), description + "\n");
        VmFile.write(draft.folder().resolve(StoredVm.METADATA), metadata);
    }

    /** Replaces the placement of a VM that this process has locked. */
    public static void placement(StoredVm vm, PlacementSpec placement) throws IOException {
        VmFile.write(vm.folder().resolve(PLACEMENT), placement);
    }

    /**
     * Reads the definition of a VM. Its spec has no name: the store holds that.
     *
     * @throws CommandException if its description cannot be read
     */
    public static VmDefinition read(StoredVm vm, Home home) {
        VmMetadata metadata = vm.metadata();
        VmDefinition definition =
                new VmDefinition(
                        VmSpecJson.read(vm.description(), home),
                        metadata.restart(),
                        null,
                        metadata.labels(),
                        false,
                        metadata.folder(),
                        null,
                        placement(vm));
        try {
            HealthCheckSpec health =
                    VmFile.read(vm.folder().resolve(HEALTH_CHECK), Requested.class).health();
            return health.equals(HealthCheckSpec.NONE) ? definition : definition.withHealth(health);
        } catch (IOException e) {
            // The VM has no check, or an earlier version created it, or the file is damaged.
            // vm.json then has the check that the VM last ran, if any.
            if (metadata.health() != null) {
                return definition.withHealth(HealthCheckSpec.of(metadata.health()));
            }
            return definition.effectiveHealth() == null
                    ? definition
                    : definition.withHealth(HealthCheckSpec.DISABLED);
        }
    }
}
