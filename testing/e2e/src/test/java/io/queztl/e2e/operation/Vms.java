package io.queztl.e2e.operation;

import io.queztl.api.access.Role;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** Creates and deletes VMs and volumes for the steps. */
final class Vms {
    static final String NETWORK = "lan";

    private Vms() {}

    /** Returns the alias of the VM that has a port. */
    static String alias(int port) {
        return "service-" + port;
    }

    /** Creates a volume with data on a host; null if that fails. */
    static @Nullable Volume createVolume(Session session, Host host, boolean disk) {
        int value = session.model.number();
        Volume volume = new Volume("v" + value, disk, value, null);
        Map<String, Object> body =
                disk
                        ? Map.of("name", volume.name, "disk", true, "sizeBytes", 32 << 20)
                        : Map.of("name", volume.name);
        try {
            if (!host.ask("POST", "/v1/volumes", body).ok()) {
                return null;
            }
            VolumeData.write(host, volume.name, disk, value);
            return volume;
        } catch (IOException e) {
            return null; // the disk is full
        }
    }

    /** Creates a stopped VM with volumes by their tags. */
    static void create(
            Session session,
            String name,
            Host host,
            Vm.Kind kind,
            Map<String, Volume> volumes,
            int port)
            throws IOException, InterruptedException {
        Map<String, Object> body = new TreeMap<>(Map.of("name", name, "start", false));
        if (session.site.isCluster()) {
            body.put("node", host.name);
        }
        if (kind.isLinux()) {
            body.put("memory", "128M");
            body.put(
                    "volumes",
                    volumes.entrySet().stream()
                            .map(each -> each.getValue().name + ":/" + each.getKey())
                            .toList());
        } else {
            body.put("spec", tiny(session.site, host, volumes, port));
        }
        if (kind.failsOver()) {
            body.put("placement", Map.of("ha", "on"));
        }
        Role needed = kind.isLinux() ? Role.OPERATOR : Role.ADMIN;
        // A definition with files of a host must be given to that host.
        Reply reply = session.ask(host, needed, "POST", "/v1/vms", body);
        if (reply.ok()) {
            Vm vm = session.model.add(reply.body(), kind);
            vm.original = true;
            vm.reserved = needed == Role.ADMIN;
            vm.port = kind.isLinux() ? 0 : port;
            volumes.forEach((tag, volume) -> vm.mounts.put(tag, new Vm.Mount(volume, Instant.MIN)));
        }
    }

    private static Map<String, Object> tiny(
            Site site, Host host, Map<String, Volume> volumes, int port) {
        List<Object> devices = new ArrayList<>();
        volumes.forEach((tag, volume) -> devices.add(device(site, host, tag, volume)));
        if (port != 0) {
            host.ask("POST", "/v1/networks", Map.of("name", NETWORK));
            devices.add(
                    Rest.JSON.readTree(
                            """
                            {"kind": "net", "link": {"kind": "user",
                              "options": {"forwards": [{"host": "0.0.0.0:%d", "guestPort": 80}]},
                              "networks": [{"network": "%s", "aliases": ["%s"]}]}}
                            """
                                    .formatted(port, NETWORK, alias(port))));
        }
        return Map.of(
                "version",
                1,
                "memoryBytes",
                16 << 20,
                "guest",
                Map.of("kind", "kernel", "kernel", site.kernel().toString()),
                "devices",
                devices);
    }

    private static Map<String, Object> device(Site site, Host host, String tag, Volume volume) {
        String folder =
                "%s/%s/data/queztl/volumes/%s/_data".formatted(site.folder, host.name, volume.name);
        Map<String, Object> device = new TreeMap<>(Map.of("volume", volume.name));
        device.putAll(
                volume.disk
                        ? Map.of(
                                "kind",
                                "disk",
                                "serial",
                                tag,
                                "format",
                                "raw",
                                "location",
                                folder + "/disk.raw")
                        : Map.of("kind", "share", "tag", tag, "writable", true, "folder", folder));
        return device;
    }

    /** Returns the names of the volumes in a description, by their tags. */
    static Map<String, String> volumes(JsonNode spec) {
        Map<String, String> volumes = new TreeMap<>();
        for (JsonNode device : spec.path("devices")) {
            if (device.has("volume")) {
                String tag = device.path(device.has("tag") ? "tag" : "serial").asString();
                volumes.put(
                        spec.path("mounts").path(tag).asString(tag).replace("/", ""),
                        device.path("volume").asString());
            }
        }
        return volumes;
    }

    /** Deletes a VM, and returns whether that has succeeded. */
    static boolean remove(Session session, Vm vm) throws IOException, InterruptedException {
        Reply reply = session.ask(vm.role(), "DELETE", vm.path() + "?force=true", null);
        if (reply.ok()) {
            vm.fate = Vm.Fate.GONE;
        } else if (session.may(vm.role()) && !reply.isFinal() && vm.fate == Vm.Fate.STAYS) {
            vm.fate = Vm.Fate.MAY_GO;
        }
        return reply.ok();
    }
}
