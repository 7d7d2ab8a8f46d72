package io.queztl.docker.container;

import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.api.spec.ContainerSetup;
import io.queztl.api.spec.DebugOptions;
import io.queztl.api.spec.DnsSettings;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.api.spec.ProcessSettings;
import io.queztl.api.spec.Restart;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.Volume;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Fields;
import io.queztl.docker.image.StoredImages;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.VmConfig;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** What a client wants of a container, as a VM. The {@code OptionTable} says which fields count. */
final class ContainerRequest {
    private final StoredImages.Stored image;
    private final Fields config;
    private final Fields host;
    private final ContainerMounts mounts;
    private final ContainerNetwork network;

    /**
     * @param body of the request
     * @param warnings receives what is not applied because of other options
     */
    ContainerRequest(
            StoredImages.Stored image,
            Fields body,
            ContainerMounts.Others others,
            Consumer<String> warnings)
            throws DockerException, IOException {
        this.image = image;
        config = body;
        host = body.object("HostConfig");
        mounts = new ContainerMounts(image.config(), body, others);
        network = new ContainerNetwork(body, warnings);
    }

    ContainerMounts mounts() {
        return mounts;
    }

    /**
     * The VM. Its volumes are made now.
     *
     * @param hostName for one that is to have none of its own
     */
    VmSpec spec(String hostName) throws DockerException, IOException {
        Guest guest = guest(hostName);
        List<DeviceConfig> devices = network.devices(exposed());
        List<Volume> volumes = mounts.make();
        devices.addAll(Volume.shares(volumes));
        devices.add(new AgentConfig());
        ContainerResources resources = new ContainerResources(host);
        return new VmSpec(
                null,
                guest,
                resources.cpus(),
                resources.memory(),
                VmConfig.DEFAULT_CPU_MODEL,
                AcceleratorChoice.SOFTWARE,
                devices,
                Volume.paths(volumes),
                null,
                config.flag("Tty"),
                config.flag("OpenStdin"),
                false,
                DebugOptions.NONE,
                resources.limits(),
                VmSpec.Maximum.NONE);
    }

    // ---- the command

    /** The whole of it, as Docker puts it together. */
    List<String> words() throws DockerException {
        List<String> words = new ArrayList<>(entrypoint());
        words.addAll(command());
        if (words.isEmpty()) {
            throw new DockerException(DockerException.BAD, "no command specified");
        }
        return words;
    }

    /** An empty word takes the image's away. */
    List<String> entrypoint() throws DockerException {
        List<String> own = config.texts("Entrypoint");
        return own.isEmpty()
                ? image.config().texts("Entrypoint")
                : own.equals(List.of("")) ? List.of() : own;
    }

    /** The image's is for the image's entry point only. */
    List<String> command() throws DockerException {
        List<String> own = config.texts("Cmd");
        boolean changed = !config.texts("Entrypoint").isEmpty();
        return own.isEmpty() && !changed ? image.config().texts("Cmd") : own;
    }

    private Guest guest(String hostName) throws DockerException {
        Map<String, Optional<String>> variables = new LinkedHashMap<>();
        for (String each : config.texts("Env")) {
            int equals = each.indexOf('=');
            Optional<String> _ =
                    variables.put(
                            equals < 0 ? each : each.substring(0, equals),
                            equals < 0
                                    ? Optional.empty()
                                    : Optional.of(each.substring(equals + 1)));
        }
        return new Guest.Image(
                image.image().reference(),
                Guest.Pull.NEVER,
                null,
                false,
                words(),
                new ImageOverrides(
                        variables,
                        orNull(config.text("WorkingDir")),
                        orNull(config.text("User")),
                        ""),
                surroundings(),
                Objects.requireNonNullElse(orNull(config.text("Hostname")), hostName),
                false,
                new Guest.Linux(null, false, false, false));
    }

    private static @Nullable String orNull(String text) {
        return text.isEmpty() ? null : text;
    }

    private ContainerSetup surroundings() throws DockerException {
        List<String> settings = new ArrayList<>();
        host.strings("Sysctls").forEach((name, value) -> settings.add(name + "=" + value));
        if (config.says("Domainname")) {
            settings.add("kernel.domainname=" + config.text("Domainname"));
        }
        long shared = host.number("ShmSize");
        return new ContainerSetup(
                        host.flag("ReadonlyRootfs"),
                        mounts.tmpfs(),
                        shared == 0 ? null : String.valueOf(shared),
                        host.texts("ExtraHosts"),
                        settings)
                .with(process())
                .with(
                        new DnsSettings(
                                host.texts("Dns"),
                                host.texts("DnsSearch"),
                                host.texts("DnsOptions")));
    }

    private ProcessSettings process() throws DockerException {
        List<String> ulimits = new ArrayList<>();
        for (Fields each : host.objects("Ulimits")) {
            ulimits.add(
                    "%s=%d:%d"
                            .formatted(
                                    each.text("Name"), each.number("Soft"), each.number("Hard")));
        }
        String signal = config.text("StopSignal");
        return new ProcessSettings(
                ulimits,
                host.texts("GroupAdd"),
                host.flag("Privileged") ? List.of() : host.texts("CapDrop"),
                host.texts("CapAdd"),
                host.texts("SecurityOpt").stream()
                        .anyMatch(option -> option.matches("no-new-privileges([:=](true|1))?")),
                orNull(signal));
    }

    /** Images and clients may leave out that a port is one of TCP. */
    static String withProtocol(String port) {
        return port.indexOf('/') < 0 ? port + "/tcp" : port;
    }

    /** Ports that are to be reached, such as {@code 80/tcp}. */
    Set<String> exposed() throws DockerException {
        Set<String> ports = new LinkedHashSet<>();
        for (Fields each :
                List.of(
                        image.config().object("ExposedPorts"),
                        config.object("ExposedPorts"),
                        host.object("PortBindings"))) {
            each.members().keySet().forEach(port -> ports.add(withProtocol(port)));
        }
        return ports;
    }

    /** How it is to be found out whether its program is well. */
    HealthCheckSpec health() throws DockerException {
        return HealthRequest.order(config).or(image.image().config().health());
    }

    /** When it is started again by itself. */
    Restart restart() throws DockerException {
        return restart(host.object("RestartPolicy"));
    }

    static Restart restart(Fields policy) throws DockerException {
        long times = policy.number("MaximumRetryCount");
        try {
            return Restart.parse(policy.text("Name") + (times > 0 ? ":" + times : ""));
        } catch (IllegalArgumentException e) {
            throw new DockerException(
                    DockerException.BAD,
                    "the restart policy is wrong: %s.".formatted(e.getMessage()));
        }
    }
}
