package io.queztl.store.snapshot;

import io.queztl.api.spec.CloudInit;
import io.queztl.api.spec.ContainerSetup;
import io.queztl.api.spec.DebugOptions;
import io.queztl.api.spec.DnsSettings;
import io.queztl.api.spec.FirstBoot;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.api.spec.NodeLayout;
import io.queztl.api.spec.ProcessSettings;
import io.queztl.api.spec.RelaySettings;
import io.queztl.api.spec.VmSpec;
import io.queztl.devices.net.MacAddress;
import io.queztl.devices.net.user.PortForward;
import io.queztl.devices.net.user.UserNetworkOptions;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.BalloonConfig;
import io.queztl.vmm.config.ConsoleConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.DisplayConfig;
import io.queztl.vmm.config.GpuConfig;
import io.queztl.vmm.config.Limits;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.PanicConfig;
import io.queztl.vmm.config.PortConfig;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.VfioConfig;
import io.queztl.vmm.config.VsockConfig;
import io.queztl.vmm.config.WatchdogConfig;
import io.queztl.vmm.snapshot.SavedMachine;
import java.lang.reflect.RecordComponent;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a restored VM would reach more of its host than memory, the snapshot's own disks
 * and the usual outbound network access. Only what is listed here as harmless passes: an
 * unclassified record or component counts as access, and fails {@code HostAccessTest}.
 */
public final class HostAccess {
    private static final List<String> OWN_FIRMWARE = List.of("seabios", "ovmf");

    /** A destination by DNS name only restricts the guest; one by address may open the host. */
    private static final Pattern BY_NAME = Pattern.compile("(?=[^:]*[A-Za-z])[\\w*.-]+(:[0-9-]+)?");

    private static final Map<Class<?>, Rule> RULES = new HashMap<>();

    /**
     * How one kind of record is judged.
     *
     * @param components those that are classified, and whose values are judged in turn; null if the
     *     record is access whatever it holds
     * @param access what the record itself reaches, or null
     */
    record Rule(@Nullable Set<String> components, Function<Object, @Nullable String> access) {}

    static {
        harmless(
                VmSpec.class,
                "name guest cpus memoryBytes cpuModel accelerator devices mounts patience tty interactive restarts inspection limits maximum nodes timeScale");
        checked(
                NodeLayout.class,
                "count transport",
                layout -> layout.transport() == null ? null : "other members of the cluster");
        harmless(VmSpec.Maximum.class, "cpus memoryBytes");
        harmless(Limits.class, "cpuPercent diskBytes diskOperations netBytes cpuShares");
        checked(
                DebugOptions.class,
                "trace gdb check debugExit debugConsole counters",
                HostAccess::inspection);
        harmless(DebugOptions.Counters.class, "format profile systemMap dumpRegion dumpFolder");

        // A restore opens no kernel, image or persistent disk. Nor does a later boot: it uses the
        // VM's own disks, and kernel files only if the snapshot is trusted (SnapshotManifest).
        harmless(Guest.Linux.class, "append unpackInitrd verbose cold kernel");
        harmless(Guest.Stock.class, "exec linux");
        harmless(Guest.Kernel.class, "kernel initrd exec linux");
        harmless(
                Guest.Image.class,
                "image pull persist init command changes surroundings hostName publishAll linux");
        harmless(Guest.Debian.class, "firstBoot persist linux");
        harmless(Guest.Distro.class, "name pull persist cloudInit linux");
        harmless(Guest.Disk.class, "cloudInit linux");
        harmless(Guest.Saved.class, "snapshot origin piped script");
        checked(Guest.Firmware.class, "firmware variables debug cloudInit", HostAccess::firmware);
        harmless(ImageOverrides.class, "environment workingFolder user entrypoint");
        harmless(
                ContainerSetup.class,
                "readOnly folders shared hosts settings archives process dns relay");
        access(RelaySettings.class, RelaySettings::tie);
        harmless(
                ProcessSettings.class,
                "ulimits groups dropCapabilities addCapabilities noNewPrivileges stopSignal init privileged kernelMemory");
        harmless(DnsSettings.class, "servers search options");
        harmless(ContainerSetup.Archive.class, "path start length");
        harmless(FirstBoot.class, "keys hostName");
        harmless(CloudInit.class, "firstBoot user commands userData");

        harmless(AgentConfig.class, "");
        harmless(ConsoleConfig.class, "");
        harmless(PanicConfig.class, "");
        checked(
                GpuConfig.class,
                "backend memoryBytes timePercent",
                gpu ->
                        switch (gpu.backend()) {
                            case SIMULATOR -> null;
                            case HOST -> "the host's GPU";
                            case CLUSTER -> "the GPUs of other nodes";
                        });
        checked(
                DisplayConfig.class,
                "viewer width height port",
                display ->
                        display.equals(display.anyPort())
                                ? null
                                : "the port 127.0.0.1:" + display.port());
        harmless(BalloonConfig.class, "target");
        harmless(WatchdogConfig.class, "action");
        checked(
                DiskConfig.class,
                "location format readOnly serial writeThrough overlay snapshot cdrom",
                disk -> SavedMachine.has(disk) ? null : "the disk " + disk.location());
        access(ShareConfig.class, share -> "the folder " + share.folder());
        access(PortConfig.class, port -> "the socket " + port.socket());
        access(VfioConfig.class, VfioConfig::describe);
        access(VsockConfig.class, vsock -> "the socket " + vsock.socket());

        checked(
                NetConfig.class,
                "link mac mtu capture",
                net -> net.capture() == null ? null : "the file " + net.capture());
        harmless(NetConfig.UserLink.class, "options networks");
        checked(
                UserNetworkOptions.class,
                "subnet hostname mtu resolvers ipv6 hostAccess hostLoopback restricted allowed denied forwards destinations",
                HostAccess::network);
        checked(PortForward.class, "udp host guestPort", HostAccess::forward);
        access(Membership.class, member -> "the network " + member.network());
        access(NetConfig.PasstLink.class, passt -> "the socket " + passt.socket());
        access(NetConfig.TapLink.class, tap -> "an interface of the host");
        access(NetConfig.SwitchLink.class, link -> "the switch " + link.folder());
        harmless(MacAddress.class, "value");
    }

    private HostAccess() {}

    private static void harmless(Class<? extends Record> type, String components) {
        checked(type, components, any -> null);
    }

    private static <T extends Record> void checked(
            Class<T> type, String components, Function<T, @Nullable String> access) {
        Set<String> names = components.isEmpty() ? Set.of() : Set.of(components.split(" "));
        RULES.put(type, new Rule(names, value -> access.apply(type.cast(value))));
    }

    private static <T extends Record> void access(Class<T> type, Function<T, String> what) {
        RULES.put(type, new Rule(null, value -> what.apply(type.cast(value))));
    }

    /** The rule for a kind of record; null if it is not classified. */
    static @Nullable Rule rule(Class<?> type) {
        return RULES.get(type);
    }

    /** Names the first host resource that a VM can reach; null if there is none. */
    public static @Nullable String first(VmSpec spec) {
        return find(spec);
    }

    private static @Nullable String find(@Nullable Object value) {
        return switch (value) {
            case Record one -> findInRecord(one);
            case Map<?, ?> map -> find(map.values());
            case Collection<?> all -> {
                for (Object each : all) {
                    String found = find(each);
                    if (found != null) {
                        yield found;
                    }
                }
                yield null;
            }
            case null, default -> null;
        };
    }

    private static @Nullable String findInRecord(Record value) {
        Rule rule = rule(value.getClass());
        if (rule == null) {
            return "a " + value.getClass().getSimpleName();
        }
        String found = rule.access().apply(value);
        Set<String> classified = rule.components();
        for (RecordComponent component : value.getClass().getRecordComponents()) {
            if (found == null) {
                found =
                        classified != null && classified.contains(component.getName())
                                ? find(read(component, value))
                                : "the setting '%s'".formatted(component.getName());
            }
        }
        return found;
    }

    private static @Nullable Object read(RecordComponent component, Record value) {
        try {
            return component.getAccessor().invoke(value);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    private static @Nullable String inspection(DebugOptions inspection) {
        return inspection.equals(inspection.ofMachine()) ? null : "debugging files or ports";
    }

    private static @Nullable String firmware(Guest.Firmware firmware) {
        if (firmware.variables() != null) {
            return "the file " + firmware.variables();
        }
        return OWN_FIRMWARE.contains(firmware.firmware())
                ? null
                : "the file " + firmware.firmware();
    }

    private static @Nullable String network(UserNetworkOptions options) {
        if (options.hostAccess() || options.hostLoopback()) {
            return "the host's own services";
        }
        if (!options.allowed().isEmpty()) {
            return "access to " + options.allowed().getFirst();
        }
        if (!options.resolvers().isEmpty()) {
            return "the DNS server " + options.resolvers().getFirst().getHostString();
        }
        return options.destinations().stream()
                .filter(place -> !BY_NAME.matcher(place).matches())
                .map(place -> "access to " + place)
                .findFirst()
                .orElse(null);
    }

    /** On a port of its own choice, a guest could pose as one of the host's services. */
    private static @Nullable String forward(PortForward forward) {
        return forward.host().getPort() == 0 && forward.host().getAddress().isLoopbackAddress()
                ? null
                : "the port %s:%d"
                        .formatted(forward.host().getHostString(), forward.host().getPort());
    }
}
