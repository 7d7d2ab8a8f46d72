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
                    "add Queztl's guest agent, which 'queztl exec', 'cp' and 'shutdown'" + " need")
    private boolean agent;

    /** For picocli. */
    AgentOptions() {}

    /** Adds the agent as if the option was given. */
    void enable() {
        agent = true;
    }

    /** Returns the requested devices. */
    List<DeviceConfig> configs() {
        return agent ? List.of(new AgentConfig()) : List.of();
    }
}
