package io.queztl.cluster.view;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.api.spec.RelaySettings;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.network.VmNetworking;
import io.queztl.images.disk.ImageFormat;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.PortConfig;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.VfioConfig;
import io.queztl.vmm.config.VsockConfig;
import java.util.function.Consumer;

/** Refuses {@code --ha} for a VM that could not be started on another node. */
final class FailoverRules {
    private static final int ENOUGH_NODES = 3;

    private FailoverRules() {}

    /**
     * Checks a VM that is to fail over.
     *
     * @param warnings receives lines for standard error
     */
    static void check(Cluster cluster, VmDefinition vm, Consumer<String> warnings) {
        if (vm.autoRemove()) {
            throw CommandException.usage("a VM with --ha is persistent; leave out --rm.");
        }
        check(vm.spec(), vm.placement().ha());
        if (new VmNetworking(cluster).tie(vm.spec()) instanceof String tie) {
            throw refusal(tie, "use a network of the cluster");
        }
        int nodes = cluster.store().current().members().size();
        if (nodes < ENOUGH_NODES) {
            warnings.accept(
                    "queztl: warning: failover needs three nodes, and the cluster has %d; until then the VM pauses whenever the only voter is down."
                            .formatted(nodes));
        }
    }

    /** Checks what does not depend on the cluster. */
    static void check(VmSpec spec, PlacementSpec.Ha ha) {
        spec.devices().forEach(device -> check(device, ha));
        if (RelaySettings.of(spec.guest()) instanceof RelaySettings relay) {
            throw refusal(relay.tie(), "use a network of the cluster");
        }
        switch (spec.guest()) {
            case Guest.Image image when image.persist() != null -> throw persistent();
            case Guest.Debian debian when debian.persist() != null -> throw persistent();
            case Guest.Distro distro when distro.persist() != null -> throw persistent();
            case Guest.Image image when image.publishAll() ->
                    throw refusal("the ports of --publish-all", "choose the ports with -p");
            default -> {}
        }
        if (!spec.inspection().equals(spec.inspection().ofMachine())) {
            throw refusal("debugging files or ports", "leave them out");
        }
    }

    private static void check(DeviceConfig device, PlacementSpec.Ha ha) {
        switch (device) {
            case ShareConfig share
                    when VolumePaths.nameAround(share.folder()) instanceof String name ->
                    throw refusal(
                            "the folder volume '%s'".formatted(name),
                            "use one of 'queztl volume create --disk'");
            case ShareConfig share ->
                    throw refusal(
                            "the folder " + share.folder(),
                            "put its files on a volume of 'queztl volume create --disk'");
            case PortConfig port -> throw socket(port.socket());
            case VfioConfig assigned -> throw refusal(assigned.describe(), "leave it out");
            case VsockConfig vsock -> throw socket(vsock.socket());
            case NetConfig net when net.capture() != null ->
                    throw refusal("the file " + net.capture(), "leave it out");
            case NetConfig net when net.link() instanceof NetConfig.PasstLink passt ->
                    throw socket(passt.socket());
            case NetConfig net when net.link() instanceof NetConfig.SwitchLink link ->
                    throw refusal("the switch " + link.folder(), "use a network of the cluster");
            case DiskConfig disk
                    when disk.format() == ImageFormat.NBD
                            && !disk.readOnly()
                            && !disk.snapshot()
                            && ha != PlacementSpec.Ha.UNFENCED ->
                    throw CommandException.usage(
                            "cannot use --ha with the disk %s: its server would not refuse the VM's old process; use RBD, or accept that risk with --ha=unfenced."
                                    .formatted(disk.location()));
            default -> {}
        }
    }

    private static CommandException persistent() {
        return refusal("a disk of --persist", "leave that out, since the VM keeps its own disk");
    }

    private static CommandException socket(Object path) {
        return refusal("the socket " + path, "leave it out");
    }

    private static CommandException refusal(String what, String remedy) {
        return CommandException.usage(
                "cannot use --ha: the VM has %s, which no other node has; %s."
                        .formatted(what, remedy));
    }
}
