package io.queztl.docker.container;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.ContainerSetup;
import io.queztl.api.spec.DnsSettings;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.api.spec.ProcessSettings;
import io.queztl.api.spec.RelaySettings;
import io.queztl.api.spec.Restart;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecBuilder;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.image.StoredImages;
import io.queztl.docker.volume.Volumes;
import io.queztl.linux.HostFolder;
import io.queztl.vmm.config.GpuConfig;
import io.queztl.vmm.config.NetConfig;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Translates a request to create a container into a VM's definition. {@code options.txt} lists the
 * fields that apply.
 */
final class ContainerRequest {
    /** Those that Docker has built in. */
    private static final String LOG_DRIVERS =
            "|none|json-file|local|syslog|journald|gelf|fluentd|awslogs|splunk|gcplogs";

    private final StoredImages.Stored image;
    private final JsonObject config;
    private final JsonObject host;
    private final ContainerMounts mounts;
    private final ContainerNetwork network;

    ContainerRequest(
            StoredImages.Stored image,
            JsonObject body,
            ContainerMounts mounts,
            ContainerNetwork network) {
        this.image = image;
        config = body;
        host = body.object("HostConfig");
        this.mounts = mounts;
        this.network = network;
    }

    /**
     * The VM, without a name. This creates its volumes.
     *
     * @param engine the socket of this engine
     */
    VmDefinition definition(String id, Volumes volumes, Path engine, DefaultSize defaults)
            throws DockerException, IOException {
        ReadyLabel _ = ReadyLabel.of(labels());
        String driver = host.object("LogConfig").text("Type");
        if (!driver.matches(LOG_DRIVERS)) {
            // Clients match Docker's message.
            throw DockerException.invalid(
                    "error looking up logging plugin %1$s: plugin \"%1$s\" not found"
                            .formatted(driver));
        }
        ContainerResources resources = new ContainerResources(host);
        VmSpecBuilder spec =
                VmSpec.builder(guest(Container.shortId(id), engine))
                        .cpus(resources.cpus())
                        .memoryBytes(resources.memory())
                        .limits(resources.limits())
                        .tty(config.flag("Tty"))
                        .interactive(config.flag("OpenStdin"))
                        .agent();
        network.addTo(spec, exposed());
        if (!network.variables().isEmpty()) {
            spec.guest(guest(Container.shortId(id), engine));
        }
        if (resources.hasGpu()) {
            spec.device(GpuConfig.DEFAULT);
        }
        HealthCheckSpec health = health();
        boolean checked = HealthRequest.check(health) != null;
        VmSpec whole =
                spec.volumes(
                                mounts.create(
                                        volumes,
                                        Math.clamp(defaults.diskBytes(), 1L << 30, 4L << 40)))
                        .build();
        if (mounts.sockets(engine).stream().anyMatch(socket -> socket.host().equals(engine))) {
            // It has all of the user's rights anyway, and looks for published ports at its gateway.
            whole =
                    whole.with(
                            whole.name(),
                            whole.guest(),
                            whole.devices().stream()
                                    .map(each ->
                                            each instanceof NetConfig card
                                                    ? card.leadingToHost()
                                                    : each)
                                    .toList());
        }
        if (labels().containsKey(DevContainer.LABEL)) {
            whole = DevContainer.withBindsOf(HostFolder.user(), HostFolder.group(), whole);
        }
        return VmDefinition.of(whole)
                .withRestart(restart(host.object("RestartPolicy")))
                .withHealth(checked ? health : HealthCheckSpec.DISABLED)
                .withLabels(labels())
                .withFolder(Path.of(System.getProperty("user.home")));
    }

    private Map<String, String> labels() {
        Map<String, String> labels = new LinkedHashMap<>(image.config().strings("Labels"));
        labels.putAll(config.strings("Labels"));
        return labels;
    }

    /**
     * The content of {@code container.json}: the request, merged with the image's configuration.
     */
    JsonObject about(String id) {
        Map<String, @Nullable Object> merged = new LinkedHashMap<>(config.members());
        merged.remove("HostConfig");
        Object networking = merged.remove("NetworkingConfig");
        merged.put("Entrypoint", entrypoint());
        merged.put("Cmd", command());
        merged.put("Labels", labels());
        Map<String, String> variables = new LinkedHashMap<>();
        for (JsonObject source : List.of(image.config(), config)) {
            source.textOrTexts("Env")
                    .forEach(each -> variables.put(each.replaceFirst("=.*", ""), each));
        }
        merged.put("Env", List.copyOf(variables.values()));
        if (!mounts.declared().isEmpty()) {
            merged.put("Volumes", mounts.declared());
        }
        Map<String, Object> ports = new LinkedHashMap<>();
        exposed().forEach(port -> ports.put(port, Map.of()));
        merged.put("ExposedPorts", ports);
        for (String name : List.of("User", "WorkingDir", "StopSignal")) {
            if (config.text(name).isEmpty()) {
                merged.put(name, image.config().text(name));
            }
        }
        Map<String, Object> health = health().members();
        if (!health.isEmpty()) {
            merged.put("Healthcheck", health);
        }
        if (config.text("Hostname").isEmpty()) {
            merged.put("Hostname", Container.shortId(id));
        }
        Map<String, @Nullable Object> about = new LinkedHashMap<>();
        about.put("version", 1);
        about.put("Image", config.text("Image"));
        about.put("Config", merged);
        about.put(
                "HostConfig",
                network.shared() instanceof SharedNetwork sharing
                        ? sharing.stored(host)
                        : host.members());
        about.put("NetworkingConfig", networking == null ? Map.of() : networking);
        about.put("Mounts", mounts.points().stream().map(MountPoint::stored).toList());
        return new JsonObject(about);
    }

    // ---- the command

    /** The entrypoint followed by the command, as Docker combines them. */
    List<String> arguments() throws DockerException {
        List<String> arguments = new ArrayList<>(entrypoint());
        arguments.addAll(command());
        if (arguments.isEmpty()) {
            throw new DockerException(DockerException.BAD_REQUEST, "no command specified");
        }
        return arguments;
    }

    /** The entrypoint; an empty list, or a single empty string, removes the image's. */
    List<String> entrypoint() {
        List<String> own = config.textOrTexts("Entrypoint");
        return config.members().get("Entrypoint") == null
                ? image.config().textOrTexts("Entrypoint")
                : own.equals(List.of("")) ? List.of() : own;
    }

    /** The command; the image's applies unless the request has words for either. */
    List<String> command() {
        List<String> own = config.textOrTexts("Cmd");
        boolean changed = !config.textOrTexts("Entrypoint").isEmpty();
        return own.isEmpty() && !changed ? image.config().textOrTexts("Cmd") : own;
    }

    private Guest guest(String hostName, Path engine) throws DockerException {
        Map<String, Optional<String>> variables = new LinkedHashMap<>();
        network.variables().forEach((name, value) -> variables.put(name, Optional.of(value)));
        for (String each : config.textOrTexts("Env")) {
            int equals = each.indexOf('=');

            variables.put(
                    equals < 0 ? each : each.substring(0, equals),
                    equals < 0 ? Optional.empty() : Optional.of(each.substring(equals + 1)));
        }
        return new Guest.Image(
                image.image().reference(),
                Guest.Pull.NEVER,
                null,
                false,
                arguments(),
                new ImageOverrides(
                        variables,
                        orNull(config.text("WorkingDir")),
                        orNull(config.text("User")),
                        ""),
                surroundings(engine),
                Objects.requireNonNullElse(orNull(config.text("Hostname")), hostName),
                false,
                new Guest.Linux(null, false, false, false));
    }

    private static @Nullable String orNull(String text) {
        return text.isEmpty() ? null : text;
    }

    private ContainerSetup surroundings(Path engine) throws DockerException {
        SharedNetwork sharing = network.shared();
        // As in Docker, the owner of a network has the names for all that join it.
        JsonObject names =
                sharing != null && sharing.owner() instanceof Container owner ? owner.host() : host;
        List<String> settings = new ArrayList<>();
        host.strings("Sysctls").forEach((name, value) -> settings.add(name + "=" + value));
        if (config.isSet("Domainname")) {
            settings.add("kernel.domainname=" + config.text("Domainname"));
        }
        long shared = host.number("ShmSize");
        return new ContainerSetup(
                        host.flag("ReadonlyRootfs"),
                        mounts.tmpfs(),
                        shared == 0 ? null : String.valueOf(shared),
                        ExtraHosts.of(names),
                        settings)
                .with(process())
                .with(
                        new RelaySettings(
                                mounts.sockets(engine), sharing == null ? null : sharing.peer()))
                .with(
                        new DnsSettings(
                                names.textOrTexts("Dns"),
                                (host.isSet("DnsSearch") ? host : names).textOrTexts("DnsSearch"),
                                (host.isSet("DnsOptions") ? host : names)
                                        .textOrTexts("DnsOptions")));
    }

    private ProcessSettings process() throws DockerException {
        List<String> ulimits = new ArrayList<>();
        for (JsonObject each : host.objects("Ulimits")) {
            ulimits.add(
                    "%s=%d:%d"
                            .formatted(
                                    each.text("Name"), each.number("Soft"), each.number("Hard")));
        }
        String signal = config.text("StopSignal");
        Capabilities capabilities = Capabilities.of(host, arguments());
        return new ProcessSettings(
                ulimits,
                host.textOrTexts("GroupAdd"),
                capabilities.dropped(),
                capabilities.added(),
                host.textOrTexts("SecurityOpt").stream()
                        .anyMatch(option -> option.matches("no-new-privileges([:=](true|1))?")),
                orNull(signal),
                host.flag("Init"),
                new ContainerDevices(host).needDrivers(),
                ContainerResources.KERNEL_MEMORY,
                new ContainerResources(host).pidsLimit());
    }

    /** The exposed ports, such as {@code 80/tcp}. */
    Set<String> exposed() {
        Set<String> ports = new LinkedHashSet<>();
        for (JsonObject each :
                List.of(
                        image.config().object("ExposedPorts"),
                        config.object("ExposedPorts"),
                        host.object("PortBindings"))) {
            each.members().keySet().forEach(port -> ports.add(PortBindings.withProtocol(port)));
        }
        return ports;
    }

    /** The container's health check, completed by the image's. */
    HealthCheckSpec health() {
        return HealthRequest.parse(config).or(image.image().config().health());
    }

    /** Parses a {@code RestartPolicy}. */
    static Restart restart(JsonObject policy) throws DockerException {
        long times = policy.number("MaximumRetryCount");
        try {
            return Restart.parse(policy.text("Name") + (times > 0 ? ":" + times : ""));
        } catch (IllegalArgumentException e) {
            throw new DockerException(
                    DockerException.BAD_REQUEST,
                    "invalid restart policy: %s.".formatted(e.getMessage()));
        }
    }
}
