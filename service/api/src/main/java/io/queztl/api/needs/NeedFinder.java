package io.queztl.api.needs;

import io.queztl.api.needs.Need.Kind;
import io.queztl.api.spec.DebugOptions;
import io.queztl.api.spec.DiskVolumes;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.RelaySettings;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VolumePaths;
import io.queztl.devices.net.user.PortForward;
import io.queztl.devices.net.user.UserNetworkOptions;
import io.queztl.images.disk.ImageFormat;
import io.queztl.machine.cpu.CpuModelName;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.BalloonConfig;
import io.queztl.vmm.config.ConsoleConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.DisplayConfig;
import io.queztl.vmm.config.GpuConfig;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.PanicConfig;
import io.queztl.vmm.config.PortConfig;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.VfioConfig;
import io.queztl.vmm.config.VsockConfig;
import io.queztl.vmm.config.WatchdogConfig;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Derives a VM's needs from its spec. The switches have no default, so that a new kind of device or
 * guest does not compile until it states its needs; {@code SpecCoverageTest} notices new
 * components.
 */
final class NeedFinder {
    private static final List<String> OWN_FIRMWARE = List.of("seabios", "ovmf");

    private final VmSpec spec;
    private final HostFacts host;
    private final List<Need> needs = new ArrayList<>();

    NeedFinder(VmSpec spec, HostFacts host) {
        this.spec = spec;
        this.host = host;
    }

    /** Returns all needs, counting only the given devices. */
    List<Need> all(List<DeviceConfig> devices) {
        for (DeviceConfig device : devices) {
            addDevice(device);
        }
        addGuest(spec.guest());
        if (spec.restarts()) {
            add(Kind.REBOOT, "--on-reboot restart");
        }
        if (spec.limits().limitsCpu()) {
            add(Kind.CPU_LIMIT, "a CPU limit or --cpu-shares");
        }
        DebugOptions debug = spec.inspection();
        if (!debug.isNone() && !debug.equals(debug.ofMachine())) {
            add(Kind.DEBUGGER, "a debugging option (--gdb, --trace, --check, --stats, --profile)");
        }
        return ofCpu();
    }

    /** Returns the needs that decide the accelerator. Every start asks, so this stays cheap. */
    List<Need> ofCpu() {
        DebugOptions debug = spec.inspection();
        if (debug.check() != DebugOptions.Check.NONE) {
            add(Kind.SOFTWARE_CPU, "--check");
        }
        if (debug.counters().profile() != null) {
            add(Kind.SOFTWARE_CPU, "--profile");
        }
        if (debug.counters().dumpRegion() != null) {
            add(Kind.SOFTWARE_CPU, "--dump-region");
        }
        if (spec.members() > 1) {
            add(Kind.OTHER_NODES, "--nodes");
        } else if (spec.nodes() != null) {
            add(Kind.SOFTWARE_CPU, "--numa");
        }
        if (spec.timeScale() != null) {
            add(Kind.SOFTWARE_CPU, "--time-scale");
        }
        if (spec.cpuModel().contains(",+svm")) {
            add(Kind.NESTED_VMS, "'+svm' in --cpu");
        } else if (CpuModelName.isEmulated(spec.cpuModel())) {
            add(Kind.SOFTWARE_CPU, "'vendor=' in --cpu");
        }
        return needs;
    }

    private void add(Kind kind, String what) {
        needs.add(new Need(kind, what));
    }

    private void addFile(Kind kind, String title, @Nullable Path file) {
        if (file != null) {
            add(kind, title + " " + file);
        }
    }

    private void addGuest(Guest guest) {
        if (guest.persistentDisk() instanceof String name) {
            add(Kind.PERSISTENT_DISK, "the persistent disk '%s'".formatted(name));
        }
        switch (guest) {
            case Guest.Kernel own -> {
                addFile(Kind.KERNEL_FILE, "the kernel", own.kernel());
                addFile(Kind.KERNEL_FILE, "the initrd", own.initrd());
            }
            case Guest.Image image -> {
                if (RelaySettings.of(image) instanceof RelaySettings relay) {
                    add(Kind.RELAY, relay.tie());
                }
                if (image.publishAll()) {
                    add(Kind.ALL_PORTS, "the ports of --publish-all");
                }
            }
            case Guest.Firmware firmware -> {
                addFile(Kind.UEFI_VARIABLES, "the file", firmware.variables());
                if (!OWN_FIRMWARE.contains(firmware.firmware())) {
                    add(Kind.ROM_FILE, "the file " + firmware.firmware());
                }
            }
            case Guest.Saved saved -> {
                addFile(Kind.SNAPSHOT, "the snapshot", saved.snapshot());
                addGuest(saved.origin());
            }
            case Guest.Stock _, Guest.Debian _, Guest.Distro _, Guest.Disk _ -> {}
        }
    }

    private void addDevice(DeviceConfig device) {
        switch (device) {
            case DiskConfig disk -> addDisk(disk);
            case NetConfig net -> addInterface(net);
            case ShareConfig share -> {
                if (share.folder().endsWith(VolumePaths.DATA)
                        && VolumePaths.nameAround(share.folder()) instanceof String name) {
                    add(Kind.FOLDER_VOLUME, "the folder volume '%s'".formatted(name));
                } else {
                    addFile(Kind.FOLDER, "the folder", share.folder());
                }
            }
            case PortConfig port -> addFile(Kind.SOCKET, "the socket", port.socket());
            case VsockConfig vsock -> addFile(Kind.SOCKET, "the socket", vsock.socket());
            case VfioConfig assigned -> add(Kind.HOST_DEVICE, assigned.describe() + " of --vfio");
            case GpuConfig gpu ->
                    needs.add(
                            switch (gpu.backend()) {
                                case SIMULATOR -> new Need(Kind.GPU, "--gpu");
                                case HOST -> new Need(Kind.REAL_GPU, "the host's GPU");
                                case CLUSTER -> new Need(Kind.REAL_GPU, "the GPUs of other nodes");
                            });
            case DisplayConfig display -> {
                add(Kind.SCREEN, "--display");
                if (!display.equals(display.anyPort())) {
                    add(Kind.SCREEN_PORT, "the port 127.0.0.1:" + display.port());
                }
            }
            case BalloonConfig _ -> add(Kind.BALLOON, "--balloon");
            case AgentConfig _, ConsoleConfig _, WatchdogConfig _, PanicConfig _ -> {}
        }
    }

    private void addDisk(DiskConfig disk) {
        boolean written = !disk.readOnly() && !disk.snapshot();
        String what = "the disk " + disk.location();
        if (disk.format().remote()) {
            if (disk.location().startsWith("nbd+unix:")) {
                add(Kind.DISK_SOCKET, "the socket of " + disk.location());
            }
            Kind writable = disk.format() == ImageFormat.RBD ? Kind.CEPH_DISK : Kind.UNFENCED_DISK;
            add(written ? writable : Kind.REMOTE_READ_ONLY, what);
        } else if (DiskVolumes.nameAround(disk.location()) instanceof String name) {
            add(Kind.DISK_VOLUME, "the disk volume '%s'".formatted(name));
        } else if (host.isUsersFile(disk)) {
            add(written ? Kind.DISK_FILE : Kind.READ_ONLY_FILE, what);
            if (host.hasBacking(disk)) {
                add(
                        written ? Kind.BACKED_DISK : Kind.BACKED_FILE,
                        "the backing file of " + disk.location());
            }
        }
    }

    private void addInterface(NetConfig net) {
        addFile(Kind.CAPTURE, "the capture file", net.capture());
        switch (net.link()) {
            case NetConfig.UserLink user -> addUserMode(user);
            case NetConfig.PasstLink passt -> addFile(Kind.SOCKET, "the socket", passt.socket());
            case NetConfig.SwitchLink link -> {
                addFile(Kind.SWITCH, "the switch", link.folder());
                addVisibleMac();
            }
            case NetConfig.TapLink tap -> {
                if (tap.bridge() instanceof String bridge) {
                    add(
                            host.isClusterBridge(bridge) ? Kind.CLUSTER_BRIDGE : Kind.HOST_BRIDGE,
                            "the bridge " + bridge);
                } else {
                    add(Kind.TAP, "a TAP interface without a bridge");
                }
                if (!tap.name().isEmpty()) {
                    add(Kind.NAMED_TAP, "the TAP " + tap.name());
                } else if (tap.address() != null || tap.hostAddress() != null) {
                    add(Kind.NAMED_TAP, "a TAP interface with a fixed address");
                }
                addVisibleMac();
            }
        }
    }

    private void addVisibleMac() {
        if (spec.devices(AgentConfig.class).isEmpty()) {
            add(Kind.FIXED_MAC, "a MAC address that no agent can change in the guest");
        }
    }

    private void addUserMode(NetConfig.UserLink link) {
        UserNetworkOptions options = link.options();
        if (options.hostAccess() || options.hostLoopback()) {
            add(Kind.HOST_SERVICES, "the host's own services");
        }
        options.allowed().forEach(range -> add(Kind.ADDRESS_RULES, "access to " + range));
        options.resolvers()
                .forEach(server ->
                        add(Kind.ADDRESS_RULES, "the DNS server " + server.getHostString()));
        for (String place : options.destinations()) {
            // A destination by DNS name only restricts the guest; one by address may open the host.
            if (!place.matches("(?=[^:]*[A-Za-z])[\\w*.-]+(:[0-9-]+)?")) {
                add(Kind.ADDRESS_RULES, "access to " + place);
            }
        }
        for (PortForward forward : options.forwards()) {
            // On a port of its own choice, a guest could pose as one of the host's services.
            InetSocketAddress address = forward.host();
            if (address.getPort() != 0 || !address.getAddress().isLoopbackAddress()) {
                add(
                        Kind.FIXED_PORT,
                        "the port %s:%d".formatted(address.getHostString(), address.getPort()));
            }
        }
        for (Membership member : link.networks()) {
            if (host.isLocalNetwork(member.network())) {
                add(Kind.LOCAL_NETWORK, "the local network '%s'".formatted(member.network()));
            } else {
                add(Kind.NETWORK, "the network " + member.network());
            }
        }
    }
}
