package io.queztl.cli.run;

import io.queztl.api.spec.ContainerSetup;
import io.queztl.api.spec.DnsSettings;
import io.queztl.base.CommandException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options of {@code docker run} that set up a container's file systems, names and kernel. */
final class ContainerSetupOptions {
    @Option(
            names = "--read-only",
            description =
                    "mount the root file system read-only; volumes and --tmpfs stay" + " writable")
    private boolean readOnly;

    @Option(
            names = "--tmpfs",
            paramLabel = "PATH[:OPTIONS]",
            description = "mount a tmpfs, such as /tmp:size=64m")
    private List<String> folders = new ArrayList<>();

    @Option(
            names = "--shm-size",
            paramLabel = "SIZE",
            description = "size of /dev/shm (default: half of the memory)")
    private @Nullable String shared;

    @Option(
            names = "--add-host",
            paramLabel = "NAME:ADDRESS",
            description =
                    "add a line to the guest's /etc/hosts; the ADDRESS 'host-gateway'"
                            + " reaches this host's 127.0.0.1")
    private List<String> hosts = new ArrayList<>();

    @Option(
            names = "--sysctl",
            paramLabel = "NAME=VALUE",
            description = "set a kernel parameter in the guest, such as net.core.somaxconn=1024")
    private List<String> settings = new ArrayList<>();

    @Option(
            names = "--dns",
            paramLabel = "ADDRESS",
            description = "a name server to use instead of the host's")
    private List<String> servers = new ArrayList<>();

    @Option(
            names = "--dns-search",
            paramLabel = "DOMAIN",
            description = "a DNS search domain; '.' for none")
    private List<String> search = new ArrayList<>();

    @Option(
            names = {"--dns-option", "--dns-opt"},
            paramLabel = "OPTION",
            description = "an option for /etc/resolv.conf, such as ndots:2")
    private List<String> resolver = new ArrayList<>();

    @Mixin private ProcessOptions process = new ProcessOptions();

    /** For picocli. */
    ContainerSetupOptions() {}

    /** Whether any of these options is given. */
    boolean given() {
        return readOnly
                || shared != null
                || !folders.isEmpty()
                || !hosts.isEmpty()
                || !settings.isEmpty();
    }

    /**
     * Returns the setup of the container.
     *
     * @throws CommandException if one is invalid
     */
    ContainerSetup setup(boolean init) {
        return new ContainerSetup(readOnly, folders, shared, hosts, settings)
                .with(process.settings(init))
                .with(new DnsSettings(servers, search, resolver));
    }
}
