package io.queztl.cli.run;

import io.queztl.api.spec.ContainerSetup;
import io.queztl.api.spec.DnsSettings;
import io.queztl.base.CommandException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** What the command of an image finds around it, as {@code docker run} sets it up. */
final class ContainerSetupOptions {
    @Option(
            names = "--read-only",
            description = "the command cannot write to its disk, but to volumes and --tmpfs")
    private boolean readOnly;

    @Option(
            names = "--tmpfs",
            paramLabel = "PATH[:OPTIONS]",
            description = "an empty folder in the guest's memory, such as /tmp:size=64m")
    private List<String> folders = new ArrayList<>();

    @Option(
            names = "--shm-size",
            paramLabel = "SIZE",
            description = "most that /dev/shm holds (default: half of the memory)")
    private @Nullable String shared;

    @Option(
            names = "--add-host",
            paramLabel = "NAME:ADDRESS",
            description =
                    "a line for the guest's /etc/hosts; ADDRESS 'host-gateway' is where it reaches"
                            + " what listens on this host's 127.0.0.1")
    private List<String> hosts = new ArrayList<>();

    @Option(
            names = "--sysctl",
            paramLabel = "NAME=VALUE",
            description = "a setting of the guest's kernel, such as net.core.somaxconn=1024")
    private List<String> settings = new ArrayList<>();

    @Option(
            names = "--dns",
            paramLabel = "ADDRESS",
            description = "a name server in place of this host's")
    private List<String> servers = new ArrayList<>();

    @Option(
            names = "--dns-search",
            paramLabel = "DOMAIN",
            description = "where short names are looked up; '.' for nowhere")
    private List<String> search = new ArrayList<>();

    @Option(
            names = {"--dns-option", "--dns-opt"},
            paramLabel = "OPTION",
            description = "for /etc/resolv.conf, such as ndots:2")
    private List<String> resolver = new ArrayList<>();

    @Mixin private ProcessOptions process = new ProcessOptions();

    /** For picocli. */
    ContainerSetupOptions() {}

    /** Whether there are any. */
    boolean asked() {
        return readOnly
                || shared != null
                || !folders.isEmpty()
                || !hosts.isEmpty()
                || !settings.isEmpty();
    }

    /**
     * What they ask for.
     *
     * @throws CommandException if one is written differently
     */
    ContainerSetup surroundings() {
        return new ContainerSetup(readOnly, folders, shared, hosts, settings)
                .with(process.settings())
                .with(new DnsSettings(servers, search, resolver));
    }
}
