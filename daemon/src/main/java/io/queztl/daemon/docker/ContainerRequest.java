package io.queztl.daemon.docker;

import io.queztl.server.detached.Restart;
import io.queztl.server.guest.Volume;
import io.queztl.server.guest.VolumeStore;
import io.queztl.server.image.ContainerChanges;
import io.queztl.server.image.HealthOrder;
import io.queztl.server.network.Network;
import io.queztl.server.vm.AcceleratorChoice;
import io.queztl.server.vm.Guest;
import io.queztl.server.vm.Inspection;
import io.queztl.server.vm.Interfaces;
import io.queztl.server.vm.PublishedPorts;
import io.queztl.server.vm.Surroundings;
import io.queztl.server.vm.VmSpec;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.VmConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What a client wants of a container, as a VM. What means something to it and cannot be had is
 * refused; what a VM has anyway, or needs not, is passed over.
 */
final class ContainerRequest {
    /** Handled here, or without a meaning for a VM. */
    private static final Set<String> HOST =
            Set.of(
                    "Binds",
                    "Mounts",
                    "PortBindings",
                    "PublishAllPorts",
                    "NetworkMode",
                    "AutoRemove",
                    "Memory",
                    "NanoCpus",
                    "CpuShares",
                    "CpuQuota",
                    "CpuPeriod",
                    "RestartPolicy",
                    "ExtraHosts",
                    "Links",
                    "Tmpfs",
                    "ShmSize",
                    "ReadonlyRootfs",
                    "Sysctls",
                    // A guest is alone with its kernel, and its program is its root.
                    "Privileged",
                    "CapAdd",
                    "CapDrop",
                    "SecurityOpt",
                    "MaskedPaths",
                    "ReadonlyPaths",
                    "GroupAdd",
                    "Init",
                    "Isolation",
                    "UsernsMode",
                    "CgroupnsMode",
                    "Runtime",
                    "ConsoleSize",
                    "ContainerIDFile",
                    "LogConfig",
                    "VolumeDriver",
                    // Its memory is a machine's.
                    "MemorySwap",
                    "MemorySwappiness",
                    "MemoryReservation",
                    "KernelMemory",
                    "OomScoreAdj",
                    "OomKillDisable",
                    "PidsLimit",
                    "Ulimits");

    private final StoredImages.Stored image;
    private final Fields config;
    private final Fields host;

    /**
     * @param body of the request
     */
    ContainerRequest(StoredImages.Stored image, Fields body) throws DockerException {
        this.image = image;
        config = body;
        host = body.object("HostConfig");
        for (String name : host.members().keySet()) {
            boolean privately =
                    Set.of("IpcMode", "PidMode", "UTSMode").contains(name)
                            && host.text(name).matches("|private|shareable|none");
            if (!HOST.contains(name) && !privately && host.says(name)) {
                throw refused("'HostConfig.%s' cannot be had for a VM".formatted(name));
            }
        }
    }

    private static DockerException refused(String what) {
        return new DockerException(DockerException.UNKNOWN_HERE, what + ".");
    }

    /**
     * The VM.
     *
     * @param hostName for one that is to have none of its own
     */
    VmSpec spec(String hostName) throws DockerException, IOException {
        List<Volume> volumes = volumes();
        List<DeviceConfig> devices = new ArrayList<>();
        network(devices);
        devices.addAll(Volume.shares(volumes));
        devices.add(new AgentConfig());
        ContainerResources resources = new ContainerResources(host);
        return new VmSpec(
                null,
                guest(hostName),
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
                Inspection.NONE,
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
                new ContainerChanges(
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

    private Surroundings surroundings() throws DockerException {
        List<String> folders = new ArrayList<>();
        host.strings("Tmpfs").forEach((path, options) -> folders.add(tmpfs(path, options)));
        for (Fields mount : host.objects("Mounts")) {
            if (mount.text("Type").equals("tmpfs")) {
                long size = mount.object("TmpfsOptions").number("SizeBytes");
                folders.add(tmpfs(mount.text("Target"), size == 0 ? "" : "size=" + size));
            }
        }
        List<String> settings = new ArrayList<>();
        host.strings("Sysctls").forEach((name, value) -> settings.add(name + "=" + value));
        long shared = host.number("ShmSize");
        return new Surroundings(
                host.flag("ReadonlyRootfs"),
                folders,
                shared == 0 ? null : String.valueOf(shared),
                host.texts("ExtraHosts"),
                settings);
    }

    private static String tmpfs(String path, String options) {
        return options.isEmpty() ? path : path + ":" + options;
    }

    // ---- what the host gives

    private List<Volume> volumes() throws DockerException, IOException {
        List<String> texts = new ArrayList<>();
        for (String bind : host.texts("Binds")) {
            texts.add(bind);
        }
        for (Fields mount : host.objects("Mounts")) {
            String type = mount.text("Type");
            if (type.equals("volume") && mount.text("Source").isEmpty()) {
                continue; // one without a name is on the container's own disk
            }
            if (type.equals("bind") || type.equals("volume")) {
                texts.add(
                        mount.text("Source")
                                + ":"
                                + mount.text("Target")
                                + (mount.flag("ReadOnly") ? ":ro" : ""));
            } else if (!type.equals("tmpfs")) {
                throw refused("mounts are 'bind', 'volume' or 'tmpfs', not '%s'".formatted(type));
            }
        }
        for (String text : texts) {
            if (text.indexOf(":/") < 1) {
                throw refused(
                        "'%s' is no mount; write SOURCE:/PATH, with the path in the container"
                                .formatted(text));
            }
            if (!text.startsWith("/")) {
                // A volume, which is made if it is not there, as Docker does it.
                VolumeStore.Kept _ =
                        VolumeStore.of(System.getenv())
                                .create(text.substring(0, text.indexOf(":/")), Map.of());
                continue;
            }
            Path folder = Path.of(text.substring(0, text.indexOf(":/")));
            if (Files.notExists(folder)) {
                Files.createDirectories(folder); // as Docker does for '-v'
            } else if (!Files.isDirectory(folder) && !Files.isRegularFile(folder)) {
                throw refused(
                        "'%s' is neither folder nor file, and only those can be shared"
                                .formatted(folder));
            }
        }
        return Volume.parse(texts);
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

    private void network(List<DeviceConfig> devices) throws DockerException {
        String mode = host.text("NetworkMode");
        if (config.flag("NetworkDisabled") || mode.equals("none")) {
            return;
        }
        if (mode.equals("host")) {
            throw refused(
                    "a guest has a network of its own, not the host's: publish its ports, and with"
                            + " '--add-host host.docker.internal:host-gateway' (in compose files"
                            + " 'extra_hosts') it reaches what listens on the host's 127.0.0.1 by"
                            + " that name");
        }
        if (mode.startsWith("container:")) {
            throw refused(
                    "a guest has a network of its own, not that of '%s'; publish its ports"
                            .formatted(mode));
        }
        boolean alone = mode.matches("|default|bridge");
        Fields endpoints = config.object("NetworkingConfig").object("EndpointsConfig");
        if (alone) {
            if (host.says("Links")) {
                throw refused(
                        "containers reach each other in a network of their own, by name:"
                                + " 'docker network create' makes one, '--network' names it");
            }
            NetConfig user = Interfaces.parse("user");
            if (user != null) {
                devices.add(user);
            }
        } else {
            Network first = NetworkRoutes.get(mode);
            devices.add(member(first, endpoints));
            for (String other : endpoints.members().keySet()) {
                Network network = NetworkRoutes.get(other);
                if (!network.id().equals(first.id())) {
                    devices.add(member(network, endpoints));
                }
            }
        }
        PublishedPorts.publish(devices, PublishedPorts.parse(ports()));
    }

    /** An interface in a network, which clients call by its name or by its id. */
    private NetConfig member(Network network, Fields endpoints) throws DockerException {
        Fields endpoint = endpoints.object(network.name());
        return NetConfig.named(network.name())
                .in(
                        List.of(
                                ContainerLinks.with(
                                        NetworkRoutes.membership(
                                                network,
                                                endpoint.members().isEmpty()
                                                        ? endpoints.object(network.id())
                                                        : endpoint),
                                        host.texts("Links"))));
    }

    /** As {@code -p} has them: of 127.0.0.1 unless an address is named. */
    private List<String> ports() throws DockerException {
        List<String> ports = new ArrayList<>();
        Map<String, List<Fields>> bindings = new HashMap<>();
        for (String port : host.object("PortBindings").members().keySet()) {
            List<Fields> _ =
                    bindings.put(withProtocol(port), host.object("PortBindings").objects(port));
        }
        for (String port : exposed()) {
            List<Fields> wanted = bindings.getOrDefault(port, List.of());
            for (Fields binding : wanted) {
                String address = binding.text("HostIp");
                String number = binding.text("HostPort");
                ports.add(
                        (address.isEmpty()
                                        ? ""
                                        : address.indexOf(':') < 0
                                                ? address + ":"
                                                : "[" + address + "]:")
                                + (number.isEmpty() ? "0" : number)
                                + ":"
                                + port);
            }
            if (wanted.isEmpty() && host.flag("PublishAllPorts")) {
                ports.add("0:" + port);
            }
        }
        return ports;
    }

    /** How it is to be found out whether its program is well. */
    HealthOrder health() throws DockerException {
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
