package io.queztl.cli.run;

import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.DeviceConfig;
import java.util.List;
import picocli.CommandLine.Option;

/** The option of {@code queztl run} for the guest's agent. */
final class AgentOptions {
    @Option(
            names = "--agent",
            description =
                    "ports for Queztl's agent in the guest, which the stock guest then starts: for"
                            + " 'queztl exec', 'cp' and 'shutdown'")
    private boolean agent;

    /** For picocli. */
    AgentOptions() {}

    /** As if the option was there. */
    void bring() {
        agent = true;
    }

    /** What the option asks for. */
    List<DeviceConfig> configs() {
        return agent ? List.of(new AgentConfig()) : List.of();
    }
}
