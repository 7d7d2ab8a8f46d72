package io.queztl.runner.boot;

import io.queztl.api.spec.DiskVolumes;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.SharedRoot;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.guests.stock.OpenClDriver;
import io.queztl.guests.stock.ShareScript;
import io.queztl.guests.stock.StockGuest;
import io.queztl.guests.stock.StockModules;
import io.queztl.runner.gpu.GpuServices;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.BalloonConfig;
import io.queztl.vmm.config.ConsoleConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.DisplayConfig;
import io.queztl.vmm.config.GpuConfig;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.PanicConfig;
import io.queztl.vmm.config.PortConfig;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.ShareConfig.Protocol;
import io.queztl.vmm.config.VfioConfig;
import io.queztl.vmm.config.VsockConfig;
import io.queztl.vmm.config.WatchdogConfig;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The devices of a VM, and what Queztl's boot scripts need to know about them: drivers, networks
 * and shares to mount.
 *
 * @param all the devices, without the root disk
 * @param root the root disk if it is on RBD; else null
 * @param mounts the mount points of shares, by tag, as in {@link VmSpec}
 * @param agent whether the guest starts the agent for {@code exec} and similar commands
 * @param piped whether the agent carries the streams of the guest's command
 * @param prebooted whether the guest waits for its settings or command; see {@link Preboot}
 * @param generic whether the cloud kernel was found to lack a driver
 */
public record GuestDevices(
        List<DeviceConfig> all,
        @Nullable DiskConfig root,
        Map<String, String> mounts,
        boolean agent,
        boolean piped,
        boolean prebooted,
        boolean generic) {
    private static final List<List<String>> COMMON_DRIVERS =
            List.of(
                    StockModules.CONSOLE,
                    StockModules.DISK,
                    StockModules.ENTROPY,
                    StockModules.NETWORK,
                    StockModules.VIRTIO_FS,
                    StockModules.BALLOON);

    /** Returns the devices of a VM. Pipes need the agent port even if nothing else does. */
    public static GuestDevices of(Home home, VmSpec spec, boolean piped) {
        List<DeviceConfig> all = new ArrayList<>();
        for (DeviceConfig device : spec.devices()) {
            if (device instanceof DiskConfig disk
                    && disk.isDisc()
                    && (spec.guest() instanceof Guest.Stock
                            || spec.guest() instanceof Guest.Image)) {
                throw CommandException.usage(
                        "this guest has no driver for the CD-ROM %s; attach it as a read-only disk."
                                .formatted(disk.location()));
            }
            all.add(
                    device instanceof ShareConfig share
                            ? resolved(home, share, spec.guest())
                            : device);
        }
        DiskConfig root =
                !all.isEmpty() && all.getFirst() instanceof DiskConfig ? SharedRoot.of(spec) : null;
        if (root != null) {
            all.removeFirst();
        }
        boolean agent = all.stream().anyMatch(AgentConfig.class::isInstance);
        boolean prebooted = Preboot.supports(home, spec);
        if ((piped || prebooted) && !agent) {
            all.add(new AgentConfig());
        }
        if (spec.hasOwnBalloon()) {
            // That of an elastic guest only reports free pages.
            all.add(
                    new BalloonConfig(
                            spec.maximum().elastic() == null && !spec.maximum().hasSlots()
                                    ? spec.mostMemory() - spec.memoryBytes()
                                    : 0));
        }
        // The stock guest without devices receives its command through the agent, too.
        boolean carried =
                piped || prebooted && spec.guest() instanceof Guest.Stock && !Preboot.isBare(spec);
        // On a terminal too, an image needs the agent for the file events of its shares.
        agent |=
                prebooted
                        && spec.guest() instanceof Guest.Image
                        && !spec.devices(ShareConfig.class).isEmpty();
        return new GuestDevices(all, root, spec.mounts(), agent, carried, prebooted, false);
    }

    /** Chooses a share's protocol, and whether the guest fills it with the image's files. */
    private static ShareConfig resolved(Home home, ShareConfig share, Guest guest) {
        // Only a guest that runs nothing but Queztl's scripts until then may write to a read-only
        // volume to fill it.
        boolean trusted = guest instanceof Guest.Image || guest instanceof Guest.Stock;
        boolean fill =
                (trusted || share.writable() && GuestKernel.mountsShares(guest))
                        && ShareScript.needsFilling(share);
        Protocol requested = share.protocol();
        return share.with(
                fill ? ShareConfig.Fill.NOW : ShareConfig.Fill.NEVER,
                requested != null ? requested : GuestKernel.protocol(home, guest));
    }

    private static List<ShareConfig> shareConfigs(List<DeviceConfig> all) {
        List<ShareConfig> shares = new ArrayList<>();
        for (DeviceConfig device : all) {
            if (device instanceof ShareConfig share) {
                shares.add(share);
            }
        }
        return shares;
    }

    /** Whether any share uses this protocol. */
    boolean uses(Protocol protocol) {
        for (ShareConfig share : shareConfigs(all)) {
            if (share.protocol() == protocol) {
                return true;
            }
        }
        return false;
    }

    /**
     * Adapts to the drivers that Debian's kernel has: takes the generic kernel if the cloud kernel
     * lacks one, and 9P for the shares if virtio-fs is missing.
     */
    GuestDevices withDrivers(Home home, Guest.Linux linux, Consumer<String> progress) {
        if (cloudKernelLacksDriver(home, linux, progress)) {
            return new GuestDevices(all, root, mounts, agent, piped, prebooted, true)
                    .withDrivers(home, linux, progress);
        }
        if (!(hasScreen() || uses(Protocol.VIRTIOFS)) || GuestKernel.custom(home, linux) != null) {
            return this;
        }
        Path modules = StockGuest.obtain(CacheFolder.of(home), flavour(), progress).modules();
        if (hasScreen() && !StockModules.has(modules, StockModules.SCREEN)) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "the stock kernel has no driver for a screen; name a kernel with --kernel.");
        }
        return uses(Protocol.VIRTIOFS) && !StockModules.has(modules, StockModules.VIRTIO_FS)
                ? withNineP()
                : this;
    }

    /** Unlike Debian's, Ubuntu's has no drivers for the watchdog and pvpanic. */
    private boolean cloudKernelLacksDriver(
            Home home, Guest.Linux linux, Consumer<String> progress) {
        boolean watchdog = has(WatchdogConfig.class);
        boolean panic = has(PanicConfig.class);
        if (!watchdog && !panic
                || flavour() != StockGuest.Flavour.CLOUD
                || GuestKernel.custom(home, linux) != null) {
            return false;
        }
        Path modules = StockGuest.obtain(CacheFolder.of(home), progress).modules();
        return watchdog && !StockModules.has(modules, StockModules.WATCHDOG)
                || panic && !StockModules.has(modules, StockModules.PANIC);
    }

    private GuestDevices withNineP() {
        List<DeviceConfig> others = new ArrayList<>(all);
        others.replaceAll(device ->
                device instanceof ShareConfig s ? s.with(s.fill(), Protocol.NINEP) : device);
        return new GuestDevices(others, root, mounts, agent, piped, prebooted, generic);
    }

    /** Returns the drivers to load: only those with a device, since loading takes time. */
    List<List<String>> modules(StockGuest kernel, PrintStream warnings) throws IOException {
        List<List<String>> names = new ArrayList<>();
        for (DeviceConfig device : all) {
            names.addAll(
                    switch (device) {
                        case DiskConfig d -> List.of(StockModules.DISK, StockModules.ENTROPY);
                        case NetConfig n -> List.of(StockModules.NETWORK);
                        case ConsoleConfig c -> List.of(StockModules.CONSOLE);
                        case PortConfig p -> List.of(StockModules.CONSOLE);
                        case AgentConfig a -> List.of(StockModules.CONSOLE);
                        case ShareConfig s ->
                                List.of(
                                        s.protocol() == Protocol.VIRTIOFS
                                                ? StockModules.VIRTIO_FS
                                                : StockModules.SHARE);
                        case VsockConfig v -> List.of(StockModules.SOCKETS);
                        case VfioConfig v -> List.of();
                        case GpuConfig g -> List.of(StockModules.SOCKETS);
                        case DisplayConfig d -> List.of(StockModules.SCREEN);
                        case BalloonConfig b -> List.of(StockModules.BALLOON);
                        case WatchdogConfig w -> List.of(StockModules.WATCHDOG);
                        case PanicConfig p -> List.of(StockModules.PANIC);
                    });
        }
        // Last, so that the VirtIO interfaces keep their names.
        names.addAll(AssignedDrivers.of(all, kernel, warnings));
        return names;
    }

    /**
     * Returns the drivers of a {@link Preboot#isBare bare} guest, which must serve other VMs too.
     */
    List<List<String>> bareModules(StockGuest kernel, PrintStream warnings) throws IOException {
        List<List<String>> names = new ArrayList<>(COMMON_DRIVERS);
        names.removeIf(driver -> !StockModules.has(kernel.modules(), driver));
        names.addAll(modules(kernel, warnings));
        return names;
    }

    /**
     * Returns drivers with those for hot plug added, if the guest reboots in place: it may have
     * other devices by then, and a confined runner cannot read modules.
     */
    static List<List<String>> withHotplugDrivers(
            List<List<String>> drivers, VmSpec spec, StockGuest kernel) {
        List<List<String>> names = new ArrayList<>(drivers);
        if (spec.restarts() && GuestKernel.linux(spec.guest()) != null) {
            for (List<String> driver : List.of(StockModules.DISK, StockModules.NETWORK)) {
                if (!names.contains(driver) && StockModules.has(kernel.modules(), driver)) {
                    names.add(driver);
                }
            }
        }
        return names;
    }

    /** Returns the shell variables for the guest's scripts. */
    Map<String, String> settings() {
        return Map.of(
                "WAITS",
                prebooted ? "1" : "",
                "DHCP",
                dhcp(all),
                "ADDRESSES",
                addresses(all),
                "CONSOLE",
                terminal() ? "hvc0" : "ttyS0",
                "SHARES",
                shares(),
                "AGENT",
                agent ? "1" : "",
                "PIPES",
                piped ? "1" : "");
    }

    boolean hasScreen() {
        return has(DisplayConfig.class);
    }

    private boolean hasAssigned() {
        return has(VfioConfig.class);
    }

    private boolean has(Class<? extends DeviceConfig> kind) {
        for (DeviceConfig device : all) {
            if (kind.isInstance(device)) {
                return true;
            }
        }
        return false;
    }

    /** Adds the OpenCL driver to an uncompressed initramfs if the VM has a GPU. */
    void addGpuDriver(Home home, Path initramfs) throws IOException {
        for (DeviceConfig device : all) {
            if (device instanceof GpuConfig gpu) {
                OpenClDriver.appendTo(initramfs, GpuServices.devices(gpu, home));
            }
        }
    }

    /** Whether the guest's terminal is a VirtIO console. */
    boolean terminal() {
        return all.stream().anyMatch(ConsoleConfig.class::isInstance);
    }

    /** Returns the flavour of Debian's kernel that has the drivers for these devices. */
    public StockGuest.Flavour flavour() {
        return generic || uses(Protocol.NINEP) || hasScreen() || hasAssigned()
                ? StockGuest.Flavour.GENERIC
                : StockGuest.Flavour.CLOUD;
    }

    /** Returns the guest's names of the interfaces that get an address by DHCP. */
    static String dhcp(List<DeviceConfig> all) {
        List<String> names = new ArrayList<>();
        int number = 0;
        for (DeviceConfig device : all) {
            if (device instanceof NetConfig net) {
                boolean answered =
                        switch (net.link()) {
                            case NetConfig.UserLink user -> true;
                            case NetConfig.PasstLink passt -> true;
                            case NetConfig.TapLink tap -> false;
                            case NetConfig.SwitchLink port -> false;
                        };
                if (answered) {
                    names.add("eth" + number);
                }
                number++;
            }
        }
        return String.join(" ", names);
    }

    /** Returns {@code INTERFACE,ADDRESS/BITS,[GATEWAY]} for each interface with a fixed address. */
    static String addresses(List<DeviceConfig> all) {
        List<String> fixed = new ArrayList<>();
        int number = 0;
        for (DeviceConfig device : all) {
            if (device instanceof NetConfig net) {
                if (net.link() instanceof NetConfig.TapLink tap && tap.address() != null) {
                    fixed.add("eth" + number + "," + tap.address() + "," + tap.gateway());
                }
                number++;
            }
        }
        return String.join(" ", fixed);
    }

    /** The lines of the guest's script {@code shares}. */
    String shares() {
        return shares(all, mounts);
    }

    static String shares(List<DeviceConfig> all, Map<String, String> mounts) {
        List<DiskConfig> volumes = new ArrayList<>();
        for (DeviceConfig device : all) {
            if (device instanceof DiskConfig disk
                    && mounts.containsKey(disk.serial())
                    && DiskVolumes.isVolume(disk)) {
                volumes.add(disk);
            }
        }
        return ShareScript.lines(shareConfigs(all), volumes, mounts);
    }
}
