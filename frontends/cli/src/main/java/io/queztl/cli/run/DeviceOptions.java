package io.queztl.cli.run;

import io.queztl.node.SpecResolver;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.VfioConfig;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options of {@code queztl run} that add devices. */
final class DeviceOptions {
    @Mixin private DiskOptions disks = new DiskOptions();
    @Mixin private NetworkOptions network = new NetworkOptions();
    @Mixin private SmallDeviceOptions small = new SmallDeviceOptions();
    @Mixin private ConsoleOptions console = new ConsoleOptions();
    @Mixin private ShareOptions shares = new ShareOptions();
    @Mixin private AgentOptions agent = new AgentOptions();

    @Option(
            names = "--vfio",
            paramLabel = "ADDRESS",
            description =
                    "assign a PCI device of the host, such as 0000:03:00.0; repeatable ('queztl doctor' lists them)")
    private List<String> assigned = new ArrayList<>();

    /** For picocli. */
    DeviceOptions() {}

    /** Adds the agent, even without {@code --agent}. */
    void enableAgent() {
        agent.enable();
    }

    /** Whether the guest has the agent. */
    boolean hasAgent() {
        return !agent.configs().isEmpty();
    }

    /** Adds a user-mode network unless an option configures networks. */
    void connectByDefault() {
        network.connectByDefault();
    }

    /** Whether there are volumes, which only Queztl's init mounts. */
    boolean hasVolumes() {
        return shares.hasVolumes();
    }

    boolean hasDisc() {
        return disks.hasDisc();
    }

    /** Whether the ports that the image exposes are published. */
    boolean publishesAll() {
        return network.publishesAll();
    }

    /** Returns the requested devices. */
    List<DeviceConfig> configs(SpecResolver resolver) {
        List<DeviceConfig> configs = new ArrayList<>(disks.configs());
        configs.addAll(network.configs(resolver));
        configs.addAll(console.configs());
        configs.addAll(shares.configs(resolver));
        configs.addAll(small.configs());
        configs.addAll(agent.configs());
        for (String address : assigned) {
            configs.add(new VfioConfig(address));
        }
        return configs;
    }

    /** Returns the mount points of the volumes, by tag. */
    Map<String, String> mounts(SpecResolver resolver) {
        return shares.mounts(resolver);
    }

    /** Returns how many seconds a write waits for space on the host, or null. */
    @Nullable Long patience() {
        return disks.patience();
    }
}
