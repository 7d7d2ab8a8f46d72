package io.queztl.api.needs;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.vmm.config.NetConfig;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/**
 * Fails for each new part of a spec until its author has decided what it needs of a host. One that
 * {@link NeedFinder} overlooks would let an imported snapshot reach the host.
 */
class SpecCoverageTest {
    /** Each record with the components that were considered; * if it is a need as a whole. */
    private static final String CONSIDERED =
            """
            VmSpec name guest cpus memoryBytes cpuModel accelerator devices mounts patience tty interactive restarts inspection limits maximum nodes timeScale slots
            PciSlot device slot
            NodeLayout count transport
            Maximum cpus memoryBytes elastic hotplug
            Elastic allCpus onDemand diskBytes
            Limits cpuPercent diskBytes diskOperations netBytes cpuShares
            DebugOptions trace gdb check debugExit debugConsole counters
            Counters format profile systemMap dumpRegion dumpFolder
            Linux append unpackInitrd verbose cold kernel
            Stock exec linux
            Kernel kernel initrd exec linux
            Image image pull persist init command changes surroundings hostName publishAll linux
            Debian firstBoot persist linux
            Distro name pull persist cloudInit linux
            Disk cloudInit linux
            Saved snapshot origin piped script
            Firmware firmware variables debug cloudInit
            ImageOverrides environment workingFolder user entrypoint
            ContainerSetup readOnly folders shared hosts settings archives process dns relay
            ProcessSettings ulimits groups dropCapabilities addCapabilities noNewPrivileges stopSignal init privileged kernelMemory pidsLimit
            DnsSettings servers search options
            Archive path start length
            FirstBoot keys hostName
            CloudInit firstBoot user commands userData
            AgentConfig
            ConsoleConfig
            PanicConfig
            GpuConfig backend memoryBytes timePercent
            DisplayConfig viewer width height port
            BalloonConfig target
            WatchdogConfig action
            DiskConfig location format readOnly serial writeThrough overlay snapshot cdrom
            NetConfig link mac mtu capture
            UserLink options networks
            UserNetworkOptions subnet hostname mtu resolvers ipv6 hostAccess hostLoopback restricted allowed denied forwards destinations
            PortForward udp host guestPort
            MacAddress value
            RelaySettings *
            ShareConfig *
            PortConfig *
            VfioConfig *
            VsockConfig *
            Membership *
            PasstLink *
            TapLink *
            SwitchLink *
            """;

    private final Map<String, List<String>> considered = new HashMap<>();
    private final Set<Type> seen = new HashSet<>();
    private final List<String> overlooked = new ArrayList<>();

    private void walk(Type type) {
        if (type instanceof ParameterizedType generic) {
            List.of(generic.getActualTypeArguments()).forEach(this::walk);
        } else if (type instanceof Class<?> plain && seen.add(plain)) {
            if (plain.isRecord()) {
                walkRecord(plain);
            } else if (plain.isSealed() && plain.isInterface()) {
                List.of(plain.getPermittedSubclasses()).forEach(this::walk);
            }
        }
    }

    private void walkRecord(Class<?> type) {
        List<String> names = considered.get(type.getSimpleName());
        if (names == null) {
            overlooked.add(type.getName());
            return;
        }
        for (RecordComponent component : type.getRecordComponents()) {
            if (names.contains(component.getName())) {
                walk(component.getGenericType());
            } else if (!names.contains("*")) {
                overlooked.add(type.getName() + "." + component.getName());
            }
        }
    }

    @Test
    void everyComponentAndVariant_wasConsidered() {
        for (String line : CONSIDERED.lines().toList()) {
            List<String> words = List.of(line.split(" ", -1));
            considered.put(words.getFirst(), words.subList(1, words.size()));
        }
        walk(VmSpec.class);
        assertThat(seen).contains(NetConfig.TapLink.class, Guest.Firmware.class);
        assertThat(overlooked).as("to be stated in NeedFinder, and then listed here").isEmpty();
    }
}
