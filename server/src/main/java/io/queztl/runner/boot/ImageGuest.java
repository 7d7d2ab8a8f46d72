package io.queztl.runner.boot;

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
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.RootDisk;
import io.queztl.guests.stock.RootInitramfs;
import io.queztl.guests.stock.StockGuest;
import io.queztl.guests.stock.StockModules;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.images.ext4.Ext4Reader;
import io.queztl.images.partition.DiskSlice;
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
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** An OCI image as a guest: its disk, and what starts its command on Debian's kernel. */
public final class ImageGuest {
    /** Its guest's name, unless the user gives it another one. */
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
     */
    VmConfig prepare(VmConfig config, boolean deferred) throws IOException {
        if (image.init() && config.devices().stream().anyMatch(AgentConfig.class::isInstance)) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "the agent comes with a COMMAND; with --init leave --agent out.");
        }
        ImageStore.Image pulled = image();
        StockGuest guest = GuestKernel.obtain(home, image.linux(), devices.flavour(), progress);
        DiskConfig disk = disk(pulled.disk());
        if (image.init()) {
            requireInit(disk);
        }
        String user = image.changes().user();
        if (user == null && pulled.account().isMissing()) {
            user = pulled.config().user();
        }
        Account account = user == null ? pulled.account() : Account.find(user, disk);
        Path initrd = files.folder().resolve("initrd");
        List<List<String>> modules = new ArrayList<>(devices.modules());
        modules.add(StockModules.DISK);
        modules.add(StockModules.ENTROPY);
        boolean carried = devices.piped() && spec.tty();
        Terminal.Size terminal = stdio.io().size();
        Terminal.Size size =
                terminal == null && spec.tty() && !carried ? HostIo.USUAL_SIZE : terminal;
        byte[] own =
                RootInitramfs.particulars(
                        devices.settings(),
                        image.init()
                                ? RootInitramfs.Start.init("/sbin/init")
                                : deferred
                                        ? ContainerStart.later(pulled.config(), HOST_NAME)
                                        : command(pulled, account, streams(size != null, carried)),
                        size,
                        image.linux().verbose());
        RootInitramfs.write(initrd, guest, modules, devices.waits() ? null : own);
        settings = devices.waits() ? own : null;
        return config.withKernel(guest.kernel())
                .withInitrd(initrd)
                .withCommandLine(named(config.commandLine()))
                .withDevices(devices(disk, config.devices(), pulled.config(), account));
    }

    /** The VM that goes on from where one {@code forPool} has come: it needs its disk only. */
    VmConfig restored(VmConfig config, SavedMachine saved) throws IOException {
        ImageStore.Image pulled = image();
        DiskConfig disk = files.rootDisk(pulled.disk(), saved);
        return config.withDevices(
                devices(disk, config.devices(), pulled.config(), pulled.account()));
    }

    /** The command of an image, or another one in its place. */
    static List<String> words(Guest.Image image, ImageConfig config, ImageStore.Image pulled) {
        List<String> words = config.words(image.command());
        if (words.isEmpty()) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "the image %s has no command of its own; name one behind it."
                            .formatted(pulled.reference()));
        }
        return words;
    }

    /** What a guest that waits is to be told, once it is prepared; null for others. */
    byte @Nullable [] settings() {
        return settings;
    }

    /** A VM that has run before goes on with the image that its disk was made of. */
    private ImageStore.Image image() throws IOException {
        ImageReference reference = ImageReference.parse(image.image());
        Path vmFolder = files.vmFolder();
        if (vmFolder != null && image.persist() == null && files.hasRootDisk()) {
            return ImageStore.kept(reference, vmFolder);
        }
        ImageStore.Image pulled = pull(store(home, progress), reference);
        if (vmFolder != null) {
            ImageStore.keep(pulled, vmFolder);
        }
        return pulled;
    }

    private ImageStore.Image pull(ImageStore store, ImageReference reference) {
        return switch (image.pull()) {
            case ALWAYS -> store.pull(reference);
            case MISSING -> store.obtain(reference);
            case NEVER -> store.stored(reference);
        };
    }

    private DiskConfig disk(Path file) throws IOException {
        String persist = image.persist();
        return persist == null
                ? files.rootDisk(file)
                : RootDisk.kept(file, ImageFormat.RAW, persist, home);
    }

    /** A kernel without an init panics, after a page of messages. */
    private void requireInit(DiskConfig disk) {
        ImageOptions options = new ImageOptions(true, disk.overlay());
        try (DiskImage opened = Images.open(disk.location(), disk.format(), options)) {
            if (!Ext4Reader.open(DiskSlice.of(opened)).isFile("sbin/init")) {
                throw new CommandException(
                        ErrorCode.BAD_IMAGE,
                        "the image '%s' has no /sbin/init; leave --init out to run its command."
                                .formatted(image.image()));
            }
        } catch (IOException e) {
            // The guest's kernel may know better, and says what it thinks of the disk.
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
        List<String> words = words(image, config, pulled);
        String hostName = image.hostName();
        return ContainerStart.of(
                config,
                account,
                words,
                hostName == null ? HOST_NAME : hostName,
                streams,
                ProcessSettings.of(image).encodedForCommand(stdio.detached()),
                ContainerScript.of(home, image.surroundings(), config.volumes(), spec.devices()));
    }

    /** An init of the image's own hears its name from the kernel, systemd by a word of its own. */
    private String named(String commandLine) {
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
            // What is the host user's is the command's user's, who could not write to it else.
            all.add(
                    !image.init() && device instanceof ShareConfig share
                            ? share.ownedBy(account.user(), account.group())
                            : device);
        }
        if (image.publishAll()) {
            PublishedPorts.publishAll(all, config.ports());
        }
        return all;
    }
}
