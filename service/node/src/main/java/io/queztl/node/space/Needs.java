package io.queztl.node.space;

import io.queztl.api.VmInfo;
import io.queztl.api.resource.ImageService;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageReference;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.guests.oci.GuestSummary;
import io.queztl.guests.oci.RootDisk;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.Images;
import io.queztl.images.disk.UnlockedImage;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What VMs, snapshots, pools and groups need in order to start again. In doubt, an item counts as
 * needed. Each query returns the reason for {@link Item#kept}, or null.
 */
final class Needs {
    private static final int MAX_CHAIN = 64;

    private final Home home;
    private final Map<String, String> images = new HashMap<>();
    private final Map<String, String> kernels = new HashMap<>();
    private final Map<Path, String> files = new LinkedHashMap<>();
    private @Nullable String anyGuest;
    private @Nullable String anyImage;
    private @Nullable String anyKernel;
    private @Nullable String anyFile;

    Needs(Home home) {
        this.home = home;
    }

    /**
     * Adds what a description names.
     *
     * @param owner such as "VM 'web'"
     * @param folder where its relative paths start
     */
    void add(String owner, VmSpec spec, Path folder) {
        String reason = "needed by " + owner;
        anyGuest = reason;
        addGuest(reason, spec.guest(), folder);
        for (DiskConfig disk : spec.devices(DiskConfig.class)) {
            if (Images.remoteFormat(disk.location()) == null) {
                addDisk(reason, folder.resolve(disk.location()), disk.format());
            }
        }
        for (ShareConfig share : spec.devices(ShareConfig.class)) {
            addFile(reason, folder.resolve(share.folder()));
        }
    }

    private void addGuest(String reason, Guest guest, Path folder) {
        switch (guest) {
            case Guest.Image image -> {
                addImage(reason, image.image());
                addLinux(reason, image.linux(), image.persist());
            }
            case Guest.Debian debian -> {
                addImage(reason, ImageService.DEBIAN);
                addLinux(reason, debian.linux(), debian.persist());
            }
            case Guest.Distro distro -> {
                addImage(reason, GuestSummary.ofDistro(distro.name()));
                addLinux(reason, distro.linux(), distro.persist());
            }
            case Guest.Stock stock -> addLinux(reason, stock.linux(), null);
            case Guest.Disk disk -> addLinux(reason, disk.linux(), null);
            case Guest.Kernel kernel -> {
                addLinux(reason, kernel.linux(), null);
                Stream.of(kernel.kernel(), kernel.initrd())
                        .filter(Objects::nonNull)
                        .forEach(file -> addFile(reason, folder.resolve(file)));
            }
            case Guest.Firmware firmware ->
                    Stream.of(Path.of(firmware.firmware()), firmware.variables())
                            .filter(Objects::nonNull)
                            .forEach(file -> addFile(reason, folder.resolve(file)));
            case Guest.Saved saved -> {
                addFile(reason, folder.resolve(saved.snapshot()));
                addGuest(reason, saved.origin(), folder);
            }
        }
    }

    private void addLinux(String reason, Guest.Linux linux, @Nullable String persist) {
        if (linux.kernel() != null) {
            kernels.putIfAbsent(linux.kernel(), reason);
        }
        if (persist != null) {
            addFile(reason, RootDisk.persistentFile(persist, home));
        }
    }

    private void addImage(String reason, String name) {
        images.putIfAbsent(name, reason);
        try {
            ImageReference reference = ImageReference.parse(name);
            if (!name.equals(ImageService.DEBIAN)) {
                images.putIfAbsent(
                        reference.digest() == null ? reference.toString() : reference.digest(),
                        reason);
            }
        } catch (CommandException e) {
            // It is a kind of guest, such as "(stock)".
        }
    }

    /** Adds a disk with its backing files. */
    private void addDisk(String reason, Path disk, ImageFormat format) {
        addFile(reason, disk);
        Path file = disk;
        ImageFormat type = format;
        try {
            for (int i = 0; i < MAX_CHAIN && type == ImageFormat.QCOW2; i++) {
                if (!(UnlockedImage.backing(file) instanceof UnlockedImage.Backing backing)) {
                    return;
                }
                file = file.resolveSibling(backing.name());
                type = backing.format();
                addFile(reason, file);
            }
        } catch (IOException | InvalidPathException e) {
            // A VM cannot use a chain beyond a missing file, but an unreadable one may recover.
            if (!Files.notExists(file)) {
                anyFile = "perhaps " + reason;
            }
        }
    }

    private void addFile(String reason, Path file) {
        files.putIfAbsent(real(file), reason);
    }

    private static Path real(Path file) {
        try {
            return file.toRealPath();
        } catch (IOException e) {
            return file.toAbsolutePath().normalize();
        }
    }

    /**
     * Adds a VM whose description is not at hand, because it is transient or on another node. The
     * disks and volumes of a running VM are protected by their locks.
     */
    void add(VmInfo vm, boolean here) {
        String reason = "needed by VM '%s'".formatted(vm.name());
        String perhaps = "perhaps " + reason;
        anyGuest = reason;
        if (vm.image() == null) {
            anyImage = perhaps;
        } else {
            addImage(reason, vm.image());
        }
        if (here || vm.image() == null) {
            anyKernel = perhaps;
        }
    }

    /** Adds something whose description cannot be read, so that it may need anything. */
    void addUnknown(String owner) {
        anyFile = "perhaps needed by " + owner;
        anyGuest = anyFile;
        anyImage = anyFile;
        anyKernel = anyFile;
    }

    /** For an image, by its full name, its digest, or {@link ImageService#DEBIAN}. */
    @Nullable String ofImage(String name) {
        return images.getOrDefault(name, anyImage);
    }

    @Nullable String ofKernel(String name) {
        return kernels.getOrDefault(name, anyKernel);
    }

    /** For the stock kernels and firmware. */
    @Nullable String ofStock() {
        return anyGuest;
    }

    /** For a file, or a folder with all that is in it. */
    @Nullable String ofFile(Path path) {
        Path real = real(path);
        for (Map.Entry<Path, String> file : files.entrySet()) {
            if (file.getKey().startsWith(real)) {
                return file.getValue();
            }
        }
        return anyFile;
    }
}
