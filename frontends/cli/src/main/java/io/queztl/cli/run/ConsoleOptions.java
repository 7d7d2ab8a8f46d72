package io.queztl.cli.run;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.vmm.config.ConsoleConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.PortConfig;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Option;

/** The options of {@code queztl run} for the terminal and for ports between guest and host. */
final class ConsoleOptions {
    private static final String VIRTIO = "virtio";

    @Option(
            names = "--console",
            paramLabel = "serial|virtio",
            description =
                    "the guest's console: its first serial port (default), or /dev/hvc0,"
                            + " which follows the terminal's size")
    private String console = "serial";

    @Option(
            names = "--port",
            paramLabel = "NAME=SOCKET",
            description =
                    "a named VirtIO port, connected to a Unix socket on the host;" + " repeatable")
    private List<String> ports = new ArrayList<>();

    private boolean virtio() {
        if (!console.equals(VIRTIO) && !console.equals("serial")) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--console takes 'serial' or 'virtio', not '%s'.".formatted(console));
        }
        return console.equals(VIRTIO);
    }

    /** Returns the requested devices. */
    List<DeviceConfig> configs() {
        List<DeviceConfig> configs = new ArrayList<>();
        if (virtio()) {
            configs.add(new ConsoleConfig());
        }
        for (String port : ports) {
            configs.add(PortConfig.parse(port));
        }
        return configs;
    }
}
