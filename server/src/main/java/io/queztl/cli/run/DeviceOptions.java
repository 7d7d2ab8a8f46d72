package io.queztl.cli.run;

import io.queztl.node.SpecResolver;
import io.queztl.vmm.config.DeviceConfig;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;

/** The options of {@code queztl run} that add devices. */
final class DeviceOptions {
    @Mixin private DiskOptions disks = new DiskOptions();
    @Mixin private NetworkOptions network = new NetworkOptions();
    @Mixin private SmallDeviceOptions small = new SmallDeviceOptions();
    @Mixin private ConsoleOptions console = new ConsoleOptions();
    @Mixin private ShareOptions shares = new ShareOptions();
    @Mixin private AgentOptions agent = new AgentOptions();

    /** For picocli. */
    DeviceOptions() {}

    /** The guest has the agent, whether that was asked for or not. */
    void bringAgent() {
        agent.bring();
    }

    /** Whether the guest is to have the agent. */
    boolean hasAgent() {
        return !agent.configs().isEmpty();
    }

    /** Adds a network in user mode unless the options say something of networks. */
    void connectByDefault() {
        network.connectByDefault();
    }

    /** Whether folders are to be at paths of the guest, which only guests of ours mount. */
    boolean hasVolumes() {
        return shares.hasVolumes();
    }

    /** Whether the ports that IMAGE names are to be published. */
    boolean publishesAll() {
        return network.publishesAll();
    }

    /** What the options ask for. */
    List<DeviceConfig> configs(SpecResolver resolver) {
        List<DeviceConfig> configs = new ArrayList<>(disks.configs());
        configs.addAll(network.configs(resolver));
        configs.addAll(console.configs());
        configs.addAll(shares.configs(resolver));
        configs.addAll(small.configs());
        configs.addAll(agent.configs());
        return configs;
    }

    /** Where the guest has shared folders, by tag, if the options say it. */
    Map<String, String> mounts(SpecResolver resolver) {
        return shares.mounts(resolver);
    }

    /** How many seconds a disk waits for room, or null. */
    @Nullable Long patience() {
        return disks.patience();
    }
}
