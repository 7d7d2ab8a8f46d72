package io.queztl.vmm.builder;

import io.queztl.devices.share.DefaultOwner;
import io.queztl.devices.share.Share;
import io.queztl.devices.virtio.fs.VirtioFs;
import io.queztl.devices.virtio.fs9p.Virtio9p;
import io.queztl.linux.HostFolder;
import io.queztl.linux.LinuxException;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Makes the devices of {@code --share}. */
final class SharedFolders {
    private SharedFolders() {}

    /**
     * Adds one. A restored or migrated machine gets the kind of device that it had.
     *
     * @throws VmException if the folder cannot be shared
     */
    static void add(ShareConfig config, @Nullable SavedMachine saved, Board board, PciSlots slots) {
        if (!HostFolder.available()) {
            throw cannot(config, "sharing requires a Linux host");
        }
        Share share;
        try {
            share =
                    new Share(
                            board.closer.add(open(config)),
                            !config.writable(),
                            owner(config),
                            config.fill() == ShareConfig.Fill.NOW,
                            board.peripherals::refused);
        } catch (LinuxException e) {
            throw cannot(config, e.getMessage());
        }
        String name = "virtiofs-" + config.tag();
        IncomingMachine incoming = board.incoming;
        boolean virtiofs =
                incoming != null
                        ? incoming.parts().contains(name)
                        : saved != null
                                ? has(saved, name)
                                : config.protocol() == ShareConfig.Protocol.VIRTIOFS;
        if (virtiofs) {
            slots.addShare(
                    new VirtioFs(
                            name,
                            board.memory,
                            share,
                            config.tag(),
                            board.config.cpus(),
                            board.inputGate),
                    VirtioFs.PCI_CLASS);
        } else {
            slots.addShare(
                    new Virtio9p("share-" + config.tag(), board.memory, share, config.tag()),
                    Virtio9p.PCI_CLASS);
        }
    }

    private static DefaultOwner owner(ShareConfig config) {
        if (!config.isVolumeData()) {
            return new DefaultOwner(config.user(), config.group(), false);
        }
        try (HostFolder volume = HostFolder.open(bytes(config.folder()))) {
            return DefaultOwner.ofVolume(volume, config.user(), config.group(), config.writable());
        }
    }

    private static boolean has(SavedMachine saved, String part) {
        try {
            return saved.hasPart(part);
        } catch (IOException e) {
            throw saved.unusable(e);
        }
    }

    private static HostFolder open(ShareConfig config) {
        byte[] path = bytes(config.folder());
        if (config.subpath() == null && config.isFile()) {
            return HostFolder.ofFile(path);
        }
        if (!Files.isDirectory(config.folder())) {
            throw cannot(config, "no such folder");
        }
        if (config.subpath() == null) {
            return HostFolder.open(path);
        }
        // The links are resolved first. The result is opened without following any, so a guest
        // that changes them meanwhile gains nothing.
        try (HostFolder whole = HostFolder.open(path)) {
            return whole.beneath(new String(bytes(resolved(config)), StandardCharsets.ISO_8859_1));
        }
    }

    /** The subpath without symbolic links. */
    private static Path resolved(ShareConfig config) {
        try {
            Path root = config.folder().toRealPath();
            Path target = config.target().toRealPath();
            if (!target.startsWith(root)) {
                throw cannot(config, "a symbolic link in the subpath points outside the volume");
            }
            return root.relativize(target);
        } catch (IOException e) {
            throw cannot(config, "the volume has no such subpath; create it first");
        }
    }

    private static byte[] bytes(Path path) {
        return path.toString().getBytes(StandardCharsets.UTF_8);
    }

    private static VmException cannot(ShareConfig share, @Nullable String why) {
        return new VmException(
                VmException.Code.HOST,
                "cannot share the folder %s: %s.".formatted(share.target(), why));
    }
}
