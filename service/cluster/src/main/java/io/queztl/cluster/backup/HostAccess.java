package io.queztl.cluster.backup;

import io.queztl.api.needs.Action;
import io.queztl.api.needs.HostFacts;
import io.queztl.api.needs.Need;
import io.queztl.api.needs.VmNeeds;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.RelaySettings;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.files.Home;
import io.queztl.cluster.content.FileNames;
import io.queztl.guests.oci.RootDisk;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.UnlockedImage;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds what a restored VM would get of this host. A backup is input from elsewhere, as an imported
 * snapshot is, so the same needs ask for the user's consent. The exceptions are what the restore
 * itself creates or checks: volumes, networks, published ports, and files in the VM's folder.
 *
 * @param volumes the names of the VM's restored volumes
 * @param vms the ids of the VMs of its restore
 */
record HostAccess(Home home, Collection<String> volumes, Collection<String> vms) {
    private static final int MAX_CHAIN = 64;

    /** Returns whether a folder is one of the restored volumes. */
    boolean isVolume(Path folder) {
        return volumes.stream().anyMatch(name -> VolumePaths.folder(home, name).equals(folder));
    }

    /** Returns the first such thing, except local disks, that a description has; or null. */
    @Nullable String of(VmSpec spec) {
        for (ShareConfig share : spec.devices(ShareConfig.class)) {
            if (!isVolume(share.folder())) {
                return "the folder " + share.folder();
            }
        }
        for (DiskConfig disk : spec.devices(DiskConfig.class)) {
            if (disk.format().remote()) {
                return "the disk " + disk.location();
            }
        }
        if (files(spec.guest()).filter(file -> !FileNames.isPlain(file)).findFirst().orElse(null)
                instanceof String file) {
            return "the file " + file;
        }
        if (RelaySettings.of(spec.guest()) instanceof RelaySettings relay
                && !(relay.sockets().isEmpty() && vms.contains(relay.ports()))) {
            return relay.tie();
        }
        return VmNeeds.of(spec, HostFacts.NONE)
                                .without(
                                        Need.Kind.FOLDER_VOLUME,
                                        Need.Kind.ROM_FILE,
                                        Need.Kind.UEFI_VARIABLES,
                                        Need.Kind.RELAY,
                                        Need.Kind.NETWORK,
                                        Need.Kind.FIXED_PORT)
                                .against(Action.IMPORT)
                        instanceof Need need
                ? need.what()
                : null;
    }

    private static Stream<String> files(Guest guest) {
        return switch (guest) {
            case Guest.Kernel own ->
                    Stream.of(own.kernel(), own.initrd())
                            .filter(Objects::nonNull)
                            .map(String::valueOf);
            case Guest.Firmware own ->
                    Stream.concat(
                            Stream.of(own.firmware()),
                            Stream.ofNullable(own.variables()).map(String::valueOf));
            case Guest.Saved saved ->
                    Stream.concat(Stream.of(saved.snapshot().toString()), files(saved.origin()));
            case Guest.Image _, Guest.Stock _, Guest.Debian _, Guest.Distro _, Guest.Disk _ ->
                    Stream.empty();
        };
    }

    /** Returns the first disk or backing file outside of the VM's staged folder; or null. */
    @Nullable String ofDisks(VmSpec spec, Path folder) throws IOException {
        RestoredState state = RestoredState.of(folder);
        if (spec.guest().persistentDisk() instanceof String name
                && !state.exists()
                && Files.exists(RootDisk.persistentFile(name, home))) {
            return "the persistent disk '%s'".formatted(name);
        }
        List<Path> images;
        try (Stream<Path> files = Files.walk(folder)) {
            images =
                    new ArrayList<>(
                            files.filter(file -> file.toString().endsWith(".qcow2")).toList());
        }
        for (DiskConfig disk : spec.devices(DiskConfig.class)) {
            String location = disk.location();
            if (FileNames.isPlain(location)) {
                if (disk.format() == ImageFormat.QCOW2) {
                    images.add(folder.resolve(location));
                }
            } else if (!state.hasOverlay(disk)
                    && !(disk.format() == ImageFormat.RAW
                            && volumes.stream()
                                    .anyMatch(name ->
                                            VolumePaths.disk(home, name)
                                                    .toString()
                                                    .equals(location)))) {
                return "the disk " + location;
            }
        }
        return images.stream()
                .map(HostAccess::backing)
                .filter(Objects::nonNull)
                .findFirst()
                .orElse(null);
    }

    private static @Nullable String backing(Path image) {
        Path file = image;
        try {
            for (int i = 0; i < MAX_CHAIN; i++) {
                if (!(UnlockedImage.backing(file) instanceof UnlockedImage.Backing backing)) {
                    return null;
                }
                if (!FileNames.isPlain(backing.name())) {
                    return "the backing file " + backing.name();
                }
                if (backing.format() != ImageFormat.QCOW2) {
                    return null;
                }
                file = file.resolveSibling(backing.name());
            }
        } catch (IOException e) {
            return null; // the VM cannot open that chain either
        }
        return "the backing files of " + image.getFileName();
    }
}
