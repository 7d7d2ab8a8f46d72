package io.queztl.runner.boot;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.guests.stock.ShareScript;
import io.queztl.guests.stock.StockGuest;
import io.queztl.guests.stock.StockModules;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.BalloonConfig;
import io.queztl.vmm.config.ConsoleConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.PanicConfig;
import io.queztl.vmm.config.PortConfig;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.ShareConfig.Protocol;
import io.queztl.vmm.config.VsockConfig;
import io.queztl.vmm.config.WatchdogConfig;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * The devices of a VM, and what a guest that Queztl starts up must know of them: drivers, networks,
 * folders to mount.
 *
 * @param all the devices
 * @param mounts where shared folders are, by tag, as in {@link VmSpec}
 * @param agent whether the guest starts the agent for commands to the VM
 * @param piped whether the agent carries the streams of the guest's command
 * @param waits whether the guest is told what it is for when it has come that far: see {@link
 *     Preboot}
 */
public record GuestDevices(
        List<DeviceConfig> all,
        Map<String, String> mounts,
        boolean agent,
        boolean piped,
        boolean waits) {
    /** Those of a VM; pipes need the agent's port even if nothing else does. */
    public static GuestDevices of(Home home, VmSpec spec, boolean piped) {
        List<DeviceConfig> all = new ArrayList<>();
        for (DeviceConfig device : spec.devices()) {
            all.add(
                    device instanceof ShareConfig share
                            ? decided(home, share, spec.guest())
                            : device);
        }
        boolean agent = all.stream().anyMatch(AgentConfig.class::isInstance);
        boolean waits = Preboot.supports(home, spec);
        if ((piped || waits) && !agent) {
            all.add(new AgentConfig());
        }
        if (spec.mostMemory() > spec.memoryBytes()) {
            all.add(new BalloonConfig(spec.mostMemory() - spec.memoryBytes()));
        }
        // The command of a stock guest comes by the agent, too.
        boolean carried = piped || waits && spec.guest() instanceof Guest.Stock;
        return new GuestDevices(all, spec.mounts(), agent, carried, waits);
    }

    /** A share with its kind of device, and with whether the guest is to fill it. */
    private static ShareConfig decided(Home home, ShareConfig share, Guest guest) {
        // Only a guest whose start-up is all ours may write to a read-only volume to fill it.
        boolean trusted = guest instanceof Guest.Image || guest instanceof Guest.Stock;
        boolean fill =
                (trusted || share.writable() && GuestKernel.mountsShares(guest))
                        && ShareScript.needsFilling(share);
        Protocol asked = share.protocol();
        return share.with(
                fill ? ShareConfig.Fill.NOW : ShareConfig.Fill.NEVER,
                asked != null ? asked : GuestKernel.protocol(home, guest));
    }

    private List<ShareConfig> shareConfigs() {
        List<ShareConfig> shares = new ArrayList<>();
        for (DeviceConfig device : all) {
            if (device instanceof ShareConfig share) {
                shares.add(share);
            }
        }
        return shares;
    }

    /** Whether a share is of that kind. */
    boolean uses(Protocol protocol) {
        for (ShareConfig share : shareConfigs()) {
            if (share.protocol() == protocol) {
                return true;
            }
        }
        return false;
    }

    /**
     * Fetches the virtio-fs driver of Debian's kernel if a share needs it. If an earlier version
     * fetched the kernel without that driver and the host is offline now, the shares use 9P, as
     * they did then.
     */
    GuestDevices withDrivers(Home home, Guest.Linux linux, Consumer<String> progress) {
        if (!uses(Protocol.VIRTIOFS) || GuestKernel.custom(home, linux) != null) {
            return this;
        }
        StockGuest guest = StockGuest.obtainWithVirtioFs(CacheFolder.of(home), flavour(), progress);
        return StockModules.has(guest.modules(), StockModules.VIRTIO_FS) ? this : withNineP();
    }

    private GuestDevices withNineP() {
        List<DeviceConfig> others = new ArrayList<>(all);
        others.replaceAll(device ->
                device instanceof ShareConfig s ? s.with(s.fill(), Protocol.NINEP) : device);
        return new GuestDevices(others, mounts, agent, piped, waits);
    }

    /** Drivers to load: none without a device, since loading them costs time. */
    List<List<String>> modules() {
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
                        case BalloonConfig b -> List.of(StockModules.BALLOON);
                        case WatchdogConfig w -> List.of(StockModules.WATCHDOG);
                        case PanicConfig p -> List.of(StockModules.PANIC);
                    });
        }
        return names;
    }

    /** What the guest's scripts are told: names and values of shell variables. */
    Map<String, String> settings() {
        return Map.of(
                "WAITS",
                waits ? "1" : "",
                "DHCP",
                dhcp(),
                "CONSOLE",
                terminal() ? "hvc0" : "ttyS0",
                "SHARES",
                shares(),
                "AGENT",
                agent ? "1" : "",
                "PIPES",
                piped ? "1" : "");
    }

    /** Whether the guest's terminal is the VirtIO one. */
    boolean terminal() {
        return all.stream().anyMatch(ConsoleConfig.class::isInstance);
    }

    /** The kernel that has the drivers for them. */
    public StockGuest.Flavour flavour() {
        return uses(Protocol.NINEP) ? StockGuest.Flavour.GENERIC : StockGuest.Flavour.CLOUD;
    }

    /** The guest's names of those interfaces that get an address by DHCP. */
    private String dhcp() {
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

    /** The lines of the guest's script {@code shares}. */
    String shares() {
        return ShareScript.lines(shareConfigs(), mounts);
    }
}
