package io.queztl.node;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.RootDisk;
import io.queztl.store.vm.OutputLog;
import io.queztl.store.vm.PendingFiles;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Checks whether the files of a persistent VM are usable, without reading the content of disks. */
public final class VmDamage {

    private VmDamage() {}

    /** What is wrong with a VM, without a final period; null if nothing is. */
    public static @Nullable String of(StoredVm vm, Home home) {
        String damage = ofStart(vm, home);
        if (damage == null) {
            damage = vm.runDamage();
        }
        // Only containers of Docker's clients have such an output file.
        Path file = vm.folder().resolve(StoredVm.CONTAINER);
        return damage == null && (Files.exists(file) || Files.exists(OutputLog.file(vm)))
                ? ofContainer(file)
                : damage;
    }

    /**
     * Refuses a VM that cannot start.
     *
     * @throws CommandException if a file that its start needs is damaged
     */
    static void requireStartable(StoredVm vm, Home home) {
        String damage = ofStart(vm, home);
        if (damage != null) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "VM '%s' is damaged: %s; repair it in %s, or delete it with 'queztl rm %s'."
                            .formatted(vm.title(), damage, vm.folder(), vm.title()));
        }
    }

    private static @Nullable String ofStart(StoredVm vm, Home home) {
        String damage = vm.metadataDamage();
        if (damage == null) {
            damage = vm.placeDamage();
        }
        if (damage != null) {
            return damage;
        }
        try {
            VmSpec spec = VmSpecJson.read(vm.description(), home);
            PendingFiles.list(vm);
            if (spec.guest() instanceof Guest.Image && RootDisk.hasDisk(vm.folder())) {
                damage = ImageStore.metadataDamage(vm.folder());
            }
        } catch (CommandException | IOException e) {
            String message = String.valueOf(e.getMessage()).replace(vm.folder() + "/", "");
            return message.endsWith(".") ? message.substring(0, message.length() - 1) : message;
        }
        return damage == null ? RootDisk.damage(vm.folder()) : damage;
    }

    private static @Nullable String ofContainer(Path file) {
        try {
            return Json.parse(Files.readString(file)) instanceof Map<?, ?> members
                            && isKnown(members)
                    ? null
                    : StoredVm.CONTAINER + " has an unknown form or version";
        } catch (NoSuchFileException e) {
            return StoredVm.CONTAINER + " is missing";
        } catch (IOException | Json.SyntaxException e) {
            return StoredVm.CONTAINER + " cannot be read: " + e.getMessage();
        }
    }

    /**
     * Whether these members of {@link StoredVm#CONTAINER} are of the version that this Queztl
     * writes.
     */
    public static boolean isKnown(Map<?, ?> members) {
        return Long.valueOf(1).equals(members.get("version"))
                && members.get("Image") instanceof String
                && members.get("Config") instanceof Map
                && members.get("HostConfig") instanceof Map;
    }
}
