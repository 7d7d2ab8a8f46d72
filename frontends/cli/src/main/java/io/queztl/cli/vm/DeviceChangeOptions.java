package io.queztl.cli.vm;

import io.queztl.api.DeviceSet;
import io.queztl.base.files.Home;
import io.queztl.devices.net.user.PortForward;
import io.queztl.images.disk.Images;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Option;

/** The options of {@code queztl update} that add and remove devices. */
final class DeviceChangeOptions {
    @Option(
            names = "--add-disk",
            paramLabel = "PATH|URI[,OPTIONS]",
            description = "a further disk, as for 'run --disk'")
    private List<String> addDisks = new ArrayList<>();

    @Option(
            names = "--remove-disk",
            paramLabel = "DISK",
            description = "a disk's serial number, file name or path; its data is not deleted")
    private List<String> removeDisks = new ArrayList<>();

    @Option(
            names = "--add-volume",
            paramLabel = "SOURCE:/PATH[:ro]",
            description =
                    "a further volume or folder, as for 'run -v'; a running VM takes only disk volumes")
    private List<String> addVolumes = new ArrayList<>();

    @Option(
            names = "--remove-volume",
            paramLabel = "VOLUME",
            description = "a volume's name or its path in the guest; its data is not deleted")
    private List<String> removeVolumes = new ArrayList<>();

    @Option(
            names = "--add-net",
            paramLabel = "NETWORK|KIND[,OPTIONS]",
            description = "a further network interface, as for 'run --net'")
    private List<String> addNetworks = new ArrayList<>();

    @Option(
            names = "--remove-net",
            paramLabel = "INTERFACE",
            description = "an interface's network, kind, TAP name, MAC address or number (from 0)")
    private List<String> removeNetworks = new ArrayList<>();

    @Option(
            names = {"-p", "--publish"},
            paramLabel = PortForward.SYNTAX,
            description = "forward a further host port to the guest")
    private List<String> publish = new ArrayList<>();

    @Option(
            names = "--unpublish",
            paramLabel = "[HOSTPORT:]GUESTPORT[/udp]",
            description = "close a published port")
    private List<String> unpublish = new ArrayList<>();

    DeviceSet added(Home home) {
        if (home.remote() != null) {
            return new DeviceSet(addDisks, addVolumes, addNetworks, publish);
        }
        String here = Path.of("").toAbsolutePath() + "/";
        return new DeviceSet(
                addDisks.stream()
                        .map(disk ->
                                isRelative(disk)
                                        ? here.replace(",", ",,") + disk.replaceFirst("^[.]/", "")
                                        : disk)
                        .toList(),
                addVolumes.stream()
                        .map(volume -> volume.matches("([.]|[^:/]+/).*") ? here + volume : volume)
                        .toList(),
                addNetworks,
                publish);
    }

    DeviceSet removed(Home home) {
        return new DeviceSet(
                removeDisks.stream()
                        .map(disk ->
                                home.remote() == null && disk.contains("/") && isRelative(disk)
                                        ? Path.of(disk).toAbsolutePath().normalize().toString()
                                        : disk)
                        .toList(),
                removeVolumes,
                removeNetworks,
                unpublish);
    }

    private static boolean isRelative(String disk) {
        return !disk.isEmpty() && !disk.startsWith("/") && Images.remoteFormat(disk) == null;
    }
}
