package io.queztl.node;

import static io.queztl.base.CommandException.usage;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.spec.Volume;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.process.ByteText;
import io.queztl.images.disk.ImageFormat;
import io.queztl.linux.HostFolder;
import io.queztl.linux.LinuxException;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.network.NetworkStore;
import io.queztl.store.volume.VolumeStore;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.NetConfig;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Looks up the networks, volumes and folders that a user names, for the parts of a VM's spec. */
public final class SpecResolver {
    private final Home home;

    /** A resolver for the stores of {@code home}. */
    public SpecResolver(Home home) {
        this.home = home;
    }

    /**
     * Parses a network interface, given by its kind or by the name of a network.
     *
     * @param text in {@link NetConfig#SYNTAX}
     * @return null for {@code none}
     * @throws CommandException if the network does not exist
     */
    public @Nullable NetConfig network(String text) {
        String name = text.split(",", 2)[0];
        if (NetworkStore.isName(name)) {
            requireNetwork(name);
            return NetConfig.named(text);
        }
        return NetConfig.parse(text, this::switches);
    }

    private Path switches() {
        if (home.remote() != null) {
            throw usage(
                    "a switch cannot be named on a remote; use a network of 'queztl network create'.");
        }
        return RuntimeFolder.of(home).path().resolve("switches");
    }

    /**
     * Checks that a named network exists.
     *
     * @throws CommandException if it does not
     */
    public void requireNetwork(String name) {
        NetworkInfo found =
                home.remote() == null
                        ? NetworkStore.of(home).find(name)
                        : Nodes.of(home).networks().find(name);
        if (found == null) {
            throw usage(
                    "network '%s' does not exist; create it with 'queztl network create %s', or give --net one of %s."
                            .formatted(name, name, NetConfig.KINDS));
        }
    }

    /**
     * Parses volumes in the syntax of {@link Volume#parse}.
     *
     * @throws CommandException if the syntax is wrong, a source does not exist, or two volumes have
     *     the same path
     */
    public List<Volume> volumes(List<String> texts) {
        List<Volume> volumes =
                texts.stream().map(text -> withDisk(Volume.parse(text, this::source))).toList();
        Volume.checkDistinct(volumes);
        return volumes;
    }

    /** Returns a volume with its disk, if its folder is that of a disk volume. */
    private Volume withDisk(Volume volume) {
        String name = VolumePaths.nameAround(volume.folder());
        VolumeInfo stored =
                name == null || !VolumePaths.folder(home, name).equals(volume.folder())
                        ? null
                        : volume(name);
        if (stored == null) {
            return volume;
        }
        if (stored.damage() != null
                && (stored.disk() != null
                        || Files.exists(stored.folder().resolve(VolumePaths.DISK)))) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "volume '%s' is damaged: %s; repair it, or delete it with 'queztl volume rm %1$s'."
                            .formatted(stored.name(), stored.damage()));
        }
        return stored.disk() instanceof VolumeInfo.Disk disk
                ? volume.onDisk(
                        disk.shared()
                                ? disk.location()
                                : VolumePaths.disk(home, stored.name()).toString())
                : volume;
    }

    /** Returns a disk volume as a disk that the guest does not mount, and may partition. */
    public DiskConfig wholeDisk(String name) {
        VolumeInfo volume = volume(name);
        if (volume == null || volume.disk() == null) {
            throw usage("there is no disk volume '%s'; create it first.".formatted(name));
        }
        boolean shared = volume.disk().shared();
        return new DiskConfig(
                shared ? volume.disk().location() : VolumePaths.disk(home, name).toString(),
                shared ? ImageFormat.RBD : ImageFormat.RAW,
                false,
                "",
                false,
                false,
                false);
    }

    /** Translates the syntax of {@code --mount} into that of {@link #volumes}. */
    public String mount(String text) {
        return Volume.ofMount(text, name -> volume(name) != null);
    }

    /**
     * Returns the folder of the volume with this name, or else the folder or file with this path.
     *
     * @throws CommandException if none of them exists
     */
    public Path source(String name) {
        return volume(name) == null ? folder(name) : VolumePaths.folder(home, name);
    }

    /**
     * Finds a volume; on another member only if no folder has that name. A spec names such a volume
     * by the path that it would have here, and its VM is placed on its node.
     */
    private @Nullable VolumeInfo volume(String name) {
        if (home.remote() != null) {
            return VolumePaths.isName(name) ? Nodes.of(home).volumes().locate(name) : null;
        }
        VolumeInfo here = VolumeStore.of(home).find(name);
        return here != null
                        || !VolumePaths.isName(name)
                        || Files.exists(Path.of(name))
                        || !MemberFile.exists(home)
                ? here
                : Nodes.of(home).volumes().locate(name);
    }

    private Path folder(String name) {
        if (home.remote() != null) {
            if (!name.startsWith("/") || ByteText.hasBytes(name)) {
                throw usage(
                        "--volume: the remote has no volume '%s'; create it, or give the absolute path of a folder there."
                                .formatted(name));
            }
            return Path.of(name);
        }
        if (ByteText.hasBytes(name)) {
            try {
                return HostFolder.pathOf(ByteText.bytes(name));
            } catch (LinuxException e) {
                throw new CommandException(
                        ErrorCode.HOST_FAILURE,
                        "--volume: cannot open the folder: %s.".formatted(e.getMessage()),
                        e);
            }
        }
        try {
            Path folder = Path.of(name);
            if (Files.isDirectory(folder) || Files.isRegularFile(folder)) {
                return folder;
            }
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    Files.exists(folder)
                            ? "--volume: cannot share %s: it is neither a folder nor a regular file."
                                    .formatted(name)
                            : "--volume: folder or file %s does not exist; create it, or a volume with 'queztl volume create'."
                                    .formatted(name));
        } catch (InvalidPathException e) {
            throw usage("--volume: '%s' is not a valid path; name a folder.".formatted(name));
        }
    }
}
