package io.queztl.docker.saved;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.ContainerSetup;
import io.queztl.api.spec.DnsSettings;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.VmSpec;
import io.queztl.devices.net.user.UserNetworkOptions;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.Containers;
import io.queztl.docker.container.ReadyLabel;
import io.queztl.docker.http.DockerException;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.volume.VolumeStore;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.ShareConfig;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A container without what each copy has of its own: name, labels, host name, addresses, published
 * ports and the names of its anonymous volumes. Containers with equal plans share a ready snapshot.
 *
 * @param spec the twin's VM
 * @param volumes the container's anonymous volumes
 * @param ports one of which must be listening; empty for any
 * @param health the container's check, if it has one
 * @param readdressed whether copies have another address than the twin
 */
record TwinPlan(
        Container container,
        ReadyLabel label,
        VmSpec spec,
        List<ShareConfig> volumes,
        List<Integer> ports,
        @Nullable HealthCheckSpec health,
        boolean readdressed) {
    /** The twin's host name, unless the container has chosen one. */
    static final String HOST_NAME = "queztl-ready";

    /** The only allowed destination. It cannot exist (RFC 2606), and all others are reported. */
    private static final List<String> NOWHERE = List.of("nowhere.invalid:1");

    /** The one address of the DNS server that is right in every network. */
    private static final String EMBEDDED_DNS = "127.0.0.11";

    /** Plans the twin of a container that has never run. */
    static TwinPlan of(Containers containers, Container container, ReadyLabel label)
            throws UnsuitableException, DockerException {
        VmDefinition definition = StoredDefinition.read(container.vm(), container.home());
        VmSpec spec = definition.spec();
        Guest.Image image = (Guest.Image) spec.guest();
        refuseIf(
                !container.about().isSet("version")
                        || RestoredState.of(container.vm().folder()).exists(),
                "it was not created from its image by a Docker client");
        refuseIf(spec.interactive(), "its standard input is open");
        refuseIf(
                image.surroundings().relay() != null,
                "it binds a socket, or shares the network of the host or of another container");
        for (Membership each : spec.networks()) {
            refuseIf(
                    each.settings() != null
                            || containers.networks().get(each.network()).ipv6() != null,
                    "it has IPv6 or endpoint settings in network '%s'".formatted(each.network()));
        }
        List<ShareConfig> volumes = Capture.ownVolumes(containers.node(), container, spec);
        List<DeviceConfig> devices = new ArrayList<>();
        for (DeviceConfig device : spec.devices()) {
            devices.add(
                    switch (device) {
                        case AgentConfig _ -> device;
                        case NetConfig card ->
                                new NetConfig(
                                        new NetConfig.UserLink(
                                                UserNetworkOptions.DEFAULT.withDestinations(
                                                        NOWHERE)),
                                        card.mac(),
                                        card.mtu(),
                                        null);
                        case ShareConfig share ->
                                share(
                                        share,
                                        volumes.contains(share),
                                        String.valueOf(spec.mounts().get(share.tag())));
                        default -> throw new UnsuitableException("it has a disk volume or a GPU");
                    });
        }
        HealthCheckSpec health = definition.effectiveHealth();
        List<Integer> ports = label.port() == 0 ? exposed(container) : List.of(label.port());
        refuseIf(
                label.automatic() && ports.isEmpty() && health == null,
                "it has neither an exposed TCP port nor a health check");
        return new TwinPlan(
                container,
                label,
                spec.with(null, guest(container, spec, image), devices),
                volumes,
                ports,
                health,
                !spec.networks().isEmpty());
    }

    private static void refuseIf(boolean condition, String reason) throws UnsuitableException {
        if (condition) {
            throw new UnsuitableException(reason);
        }
    }

    private static ShareConfig share(ShareConfig share, boolean own, String path)
            throws UnsuitableException {
        if (own) {
            refuseIf(
                    !(share.folder().toFile().list() instanceof String[] files
                            && files.length == 0),
                    "its volume at %s is not empty".formatted(path));
            return share.at(Path.of("/"));
        }
        refuseIf(
                VolumeStore.isVolume(share.folder()), "it has a named or shared volume at " + path);
        refuseIf(share.writable(), "it has a writable bind at " + path);
        return share;
    }

    private static List<Integer> exposed(Container container) {
        return container.config().object("ExposedPorts").names().stream()
                .filter(port -> port.matches("[0-9]{1,5}/tcp"))
                .map(port -> Integer.valueOf(port.replace("/tcp", "")))
                .sorted()
                .toList();
    }

    private static Guest guest(Container container, VmSpec spec, Guest.Image image) {
        ContainerSetup setup = image.surroundings();
        DnsSettings dns =
                Objects.requireNonNullElse(
                        setup.dns(), new DnsSettings(List.of(), List.of(), List.of()));
        if (!spec.networks().isEmpty()
                && (dns.servers().isEmpty() || DnsSettings.usesGateway(spec.devices()))) {
            setup =
                    setup.with(
                            new DnsSettings(
                                    Stream.concat(Stream.of(EMBEDDED_DNS), dns.servers().stream())
                                            .toList(),
                                    dns.search(),
                                    dns.options()));
        }
        String hostName =
                Container.shortId(container.id()).equals(image.hostName())
                        ? HOST_NAME
                        : image.hostName();
        return new Guest.Image(
                image.image(),
                image.pull(),
                null,
                false,
                image.command(),
                image.changes(),
                setup,
                hostName,
                false,
                image.linux());
    }

    /** Whether a share of {@link #spec} stands for an anonymous volume, and has no folder yet. */
    boolean isVolume(ShareConfig share) {
        return volumes.stream().anyMatch(volume -> volume.tag().equals(share.tag()));
    }
}
