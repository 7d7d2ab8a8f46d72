package io.queztl.api.control;

import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.json.JsonObject;
import io.queztl.images.disk.ImageAccess;
import io.queztl.images.disk.ImageFormat;
import io.queztl.linux.AccessRules;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.VmException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;

/**
 * The rules of a {@link Grant} for what a running VM is given. Snapshots and migrations need them
 * later, too.
 */
final class DeviceGrants {
    private static final int SOCKETS =
            AccessRules.CHANGE | AccessRules.CONNECT | AccessRules.LISTEN | AccessRules.KEEP;

    private DeviceGrants() {}

    /** Adds what a request needs, and returns the rules. */
    static AccessRules add(
            AccessRules rules, RuntimeFolder sockets, String command, Map<String, ?> arguments) {
        try {
            switch (Operations.read(command, new JsonObject(new HashMap<>(arguments)))) {
                case Operation.DiskAttach attach -> addDisk(rules, attach.disk());
                case Operation.InterfaceAttach attach -> addInterface(rules, sockets, attach.net());
                case Operation.Publish _ ->
                        rules.allow(SOCKETS, sockets.path().resolve("networks"), "p*");
                default -> {}
            }
        } catch (ControlException | VmException | IllegalArgumentException e) {
            // The runner reports it.
        }
        return rules;
    }

    private static void addDisk(AccessRules rules, DiskConfig disk) {
        if (disk.format() == ImageFormat.NBD
                && ImageAccess.socket(disk.location()) instanceof Path socket) {
            rules.allow(AccessRules.CONNECT | AccessRules.KEEP, socket);
        } else if (!disk.format().remote()) {
            int read = AccessRules.READ | AccessRules.KEEP;
            Path file = Path.of(disk.location());
            rules.allow(disk.readOnly() ? read : read | AccessRules.WRITE, file);
            if (disk.overlay() && disk.format() == ImageFormat.QCOW2) {
                ImageAccess.backingFiles(file).forEach(backing -> rules.allow(read, backing));
            }
        }
    }

    private static void addInterface(AccessRules rules, RuntimeFolder sockets, String text) {
        switch (NetConfig.parseAny(text, sockets.path().resolve("switches")).link()) {
            case NetConfig.UserLink user -> {
                if (!user.networks().isEmpty()) {
                    rules.allow(SOCKETS, sockets.path().resolve("networks"), "*");
                }
            }
            case NetConfig.SwitchLink ports -> rules.allowName(SOCKETS, ports.folder(), "");
            case NetConfig.PasstLink passt ->
                    rules.allow(AccessRules.CONNECT | AccessRules.KEEP, passt.socket());
            case NetConfig.TapLink _ ->
                    rules.allow(AccessRules.READ | AccessRules.WRITE, Path.of("/dev/net/tun"));
        }
    }
}
