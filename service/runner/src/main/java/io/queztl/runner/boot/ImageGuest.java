package io.queztl.runner.boot;

import io.queztl.api.spec.CgroupLimits;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageConfig;
import io.queztl.api.spec.ImageReference;
import io.queztl.api.spec.ProcessSettings;
import io.queztl.api.spec.PublishedPorts;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.guests.oci.Account;
import io.queztl.guests.oci.ContainerStart;
import io.queztl.guests.oci.ImageMetadata;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.RbdMetadata;
import io.queztl.guests.oci.RootDisk;
import io.queztl.guests.stock.EngineModules;
import io.queztl.guests.stock.RootInitramfs;
import io.queztl.guests.stock.StockGuest;
import io.queztl.guests.stock.StockModules;
import io.queztl.images.disk.Ceph;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.images.disk.RbdName;
import io.queztl.images.ext4.Ext4Reader;
import io.queztl.images.partition.DiskSlice;
import io.queztl.linux.Reasons;
import io.queztl.linux.Terminal;
import io.queztl.runner.console.StdioMode;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** An OCI image as a guest: its root disk, and the initramfs that starts its command. */
public final class ImageGuest {
    /** The default host name. */
    static final String HOST_NAME = "queztl";

    private final Home home;
    private final Guest.Image image;
    private final VmSpec spec;
    private final GuestDevices devices;
    private final StdioMode stdio;
    private final TempFiles files;
    private final Consumer<String> progress;
    private byte @Nullable [] settings;

    /**
     * @param spec whose guest is an image
     * @param progress receives a line for each slow step
     */
    ImageGuest(
            Home home,
            VmSpec spec,
            GuestDevices devices,
            StdioMode stdio,
            TempFiles files,
            Consumer<String> progress) {
        this.home = home;
        this.spec = spec;
        this.devices = devices;
        this.stdio = stdio;
        this.files = files;
        this.progress = progress;
        image = (Guest.Image) spec.guest();
    }

    /** Opens the image store of a node. */
    public static ImageStore store(Home home, Consumer<String> progress) {
        return new ImageStore(CacheFolder.of(home), home, progress);
    }

    /**
     * Returns an image without pulling it.
     *
     * @throws CommandException if it is not in the store
     */
    public static ImageStore.Image stored(Home home, Guest.Image image) {
        return store(home, line -> {}).stored(ImageReference.parse(image.image()));
    }

    /**
     * Creates the root disk and the initramfs.
     *
     * @param config the VM without them and without a kernel
     * @param deferred whether the agent receives the command later, as a {@link DeferredEntrypoint}
     * @param mounts whether the boot mounts the shares
     */
    VmConfig prepare(VmConfig config, boolean deferred, boolean mounts) throws IOException {
        if (image.init() && config.devices().stream().anyMatch(AgentConfig.class::isInstance)) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--agent cannot be used with --init: the agent runs only with a COMMAND.");
        }
        ImageStore.Image pulled = image();
        boolean privileged = ProcessSettings.of(image).privileged();
        StockGuest guest = GuestKernel.obtain(home, image.linux(), devices.flavour(), progress);
        if (privileged && !StockModules.has(guest.modules(), EngineModules.DRIVERS)) {
            stdio.io()
                    .err()
                    .println(
                            "queztl: warning: --privileged: the guest's kernel lacks the drivers for container engines; let apt fetch Debian's kernel, or build one with the fragment 'containers'.");
        }
        DiskConfig disk = disk(pulled);
        if (image.init()) {
            requireInit(disk);
        }
        Account account = account(pulled, disk);
        Path initrd = files.folder().resolve("initrd");
        boolean carried = devices.piped() && spec.tty();
        Terminal.Size terminal = stdio.io().size();
        Terminal.Size size =
                terminal == null && spec.tty() && !carried ? HostIo.DEFAULT_SIZE : terminal;
        Map<String, String> variables = new HashMap<>(devices.settings());
        if (!mounts) {
            variables.put("SHARES", "");
        }
        byte[] own =
                RootInitramfs.runSettings(
                        variables,
                        image.init()
                                ? RootInitramfs.Start.init("/sbin/init")
                                : deferred
                                        ? ContainerStart.later(
                                                pulled.config(),
                                                HOST_NAME,
                                                ContainerScript.diskLimit(spec.maximum()))
                                        : command(pulled, account, streams(size != null, carried)),
                        size,
                        image.linux().verbose());
        RootInitramfs.write(
                initrd, guest, drivers(guest), privileged, devices.prebooted() ? null : own);
        devices.addGpuDriver(home, initrd);
        settings = devices.prebooted() ? own : null;
        return config.withKernel(guest.bootFile())
                .withInitrd(initrd)
                .withCommandLine(withHostName(config.commandLine()))
                .withDevices(devices(disk, config.devices(), pulled.config(), account));
    }

    private List<List<String>> drivers(StockGuest guest) throws IOException {
        List<List<String>> modules =
                new ArrayList<>(
                        devices.prebooted()
                                ? devices.bareModules(guest, stdio.io().err())
                                : devices.modules(guest, stdio.io().err()));
        modules.add(StockModules.DISK);
        modules.add(StockModules.ENTROPY);
        return GuestDevices.withHotplugDrivers(modules, spec, guest);
    }

    /** Like {@link #prepare}, for a bare guest that never sees a disk, and so needs no image. */
    VmConfig prepareBare(VmConfig config) throws IOException {
        StockGuest guest = GuestKernel.obtain(home, image.linux(), devices.flavour(), progress);
        Path initrd = files.folder().resolve("initrd");
        boolean privileged = ProcessSettings.of(image).privileged();
        RootInitramfs.write(initrd, guest, drivers(guest), privileged, null);
        return config.withKernel(guest.bootFile()).withInitrd(initrd);
    }

    /** Adds the root disk to a VM that was saved at its entrypoint; it needs no other files. */
    VmConfig restored(VmConfig config, SavedMachine saved) throws IOException {
        ImageStore.Image pulled = image();
        DiskConfig disk = files.rootDisk(pulled.disk(), saved);
        return config.withDevices(
                devices(disk, config.devices(), pulled.config(), account(pulled, disk)));
    }

    private Account account(ImageStore.Image pulled, DiskConfig disk) throws IOException {
        String user = image.changes().user();
        if (user == null && pulled.account().isMissing()) {
            user = pulled.config().user();
        }
        return user == null ? pulled.account() : Account.find(user, disk);
    }

    /** Returns the command to run: the user's, or else the image's. */
    static List<String> argv(Guest.Image image, ImageConfig config, ImageStore.Image pulled) {
        List<String> argv = config.words(image.command());
        if (argv.isEmpty()) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "image %s has no command of its own; give one after the image name."
                            .formatted(pulled.reference()));
        }
        return argv;
    }

    /**
     * After {@link #prepare}: the settings to send to a pre-booted guest; null for other guests.
     */
    byte @Nullable [] settings() {
        return settings;
    }

    /** A persistent VM that has run before keeps the image that its disk was created from. */
    private ImageStore.Image image() throws IOException {
        ImageReference reference = ImageReference.parse(image.image());
        if (devices.root() instanceof DiskConfig root) {
            return ofSharedRoot(reference, root);
        }
        Path vmFolder = files.vmFolder();
        if (vmFolder != null && image.persist() == null && files.hasRootDisk()) {
            return ImageStore.readMetadata(reference, vmFolder);
        }
        ImageStore.Image pulled = store(home, progress).obtain(image);
        if (vmFolder != null) {
            ImageStore.copyMetadata(pulled, vmFolder);
        }
        return pulled;
    }

    /** A node that boots the VM for the first time reads the image's metadata from Ceph. */
    private ImageStore.Image ofSharedRoot(ImageReference reference, DiskConfig root)
            throws IOException {
        Path folder = files.vmFolder() instanceof Path own ? own : files.folder();
        if (ImageMetadata.ofVm(folder).isEmpty()) {
            try {
                ImageMetadata.write(
                        RbdMetadata.read(
                                new Ceph(home.environment()), RbdName.parse(root.location())),
                        folder);
            } catch (IOException e) {
                throw new CommandException(
                        ErrorCode.HOST_FAILURE,
                        "cannot use the root disk: %s.".formatted(Reasons.withFile(e)),
                        e);
            }
        }
        return ImageStore.readMetadata(reference, folder);
    }

    private DiskConfig disk(ImageStore.Image pulled) throws IOException {
        if (devices.root() instanceof DiskConfig root) {
            return root;
        }
        String persist = image.persist();
        Path base = persist == null ? pulled.disk() : store(home, progress).plainDisk(pulled);
        DiskConfig disk =
                persist == null
                        ? files.rootDisk(base)
                        : RootDisk.persistent(base, RootDisk.formatOf(base), persist, home);
        if (spec.maximum().elastic() instanceof VmSpec.Elastic elastic) {
            RootDisk.grow(disk, elastic.diskBytes());
        }
        return disk;
    }

    /** Fails early: a kernel without an init would panic, after a page of messages. */
    private void requireInit(DiskConfig disk) {
        ImageOptions options = new ImageOptions(true, disk.overlay());
        try (DiskImage opened = Images.open(disk.location(), disk.format(), options)) {
            if (!Ext4Reader.open(DiskSlice.of(opened)).isFile("sbin/init")) {
                throw new CommandException(
                        ErrorCode.BAD_IMAGE,
                        "image '%s' has no /sbin/init; omit --init to run its command."
                                .formatted(image.image()));
            }
        } catch (IOException e) {
            // The guest's kernel may be able to read the disk, and reports it if not.
        }
    }

    private ContainerStart.Streams streams(boolean console, boolean carried) {
        return console
                ? ContainerStart.Streams.CONSOLE
                : carried
                        ? ContainerStart.Streams.TERMINAL
                        : spec.interactive()
                                ? ContainerStart.Streams.PIPES
                                : ContainerStart.Streams.OUTPUT;
    }

    private RootInitramfs.Start command(
            ImageStore.Image pulled, Account account, ContainerStart.Streams streams) {
        ImageConfig config = image.changes().applyTo(pulled.config());
        List<String> argv = argv(image, config, pulled);
        String hostName = image.hostName();
        return ContainerStart.of(
                config,
                account,
                argv,
                hostName == null ? HOST_NAME : hostName,
                streams,
                image.surroundings().commandSettings(CgroupLimits.of(spec), stdio.detached()),
                ContainerScript.diskLimit(spec.maximum())
                        + ContainerScript.of(
                                home,
                                image.surroundings(),
                                config.volumes(),
                                spec.devices(),
                                spec.maximum()));
    }

    /** Passes the host name to an image's own init; systemd has its own parameter for it. */
    private String withHostName(String commandLine) {
        String name = image.hostName();
        return image.init() && name != null
                ? "hostname=%s systemd.hostname=%s %s".formatted(name, name, commandLine)
                : commandLine;
    }

    private List<DeviceConfig> devices(
            DiskConfig disk, List<DeviceConfig> others, ImageConfig config, Account account) {
        List<DeviceConfig> all = new ArrayList<>();
        all.add(disk);
        for (DeviceConfig device : others) {
            // The host user's files belong to the command's user, who otherwise could not write to
            // them, unless the share names another.
            all.add(
                    !image.init() && device instanceof ShareConfig share && share.user() == 0
                            ? share.ownedBy(account.user(), account.group())
                            : device);
        }
        if (image.publishAll()) {
            PublishedPorts.publishAll(all, config.ports());
        }
        return all;
    }
}
