package io.queztl.cli.run;

import io.queztl.vmm.config.BalloonConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DisplayConfig;
import io.queztl.vmm.config.MemorySize;
import io.queztl.vmm.config.PanicConfig;
import io.queztl.vmm.config.VsockConfig;
import io.queztl.vmm.config.WatchdogConfig;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of {@code queztl run} for devices of which a VM has one at most. */
final class SmallDeviceOptions {
    @Option(
            names = "--vsock",
            paramLabel = "cid=N,uds=PATH",
            description =
                    "a vsock device: the guest's connections to host port P go to the Unix"
                            + " socket PATH_P; host programs connect to PATH and send 'CONNECT P'")
    private @Nullable String vsock;

    @Option(
            names = "--balloon",
            paramLabel = "SIZE",
            description =
                    "a memory balloon of this size, such as 256M; with 0 the guest only"
                            + " returns free memory")
    private @Nullable String balloon;

    @Option(
            names = "--watchdog",
            paramLabel = "reset|poweroff|pause",
            description = "a watchdog (Linux: wdat_wdt), and its action when it expires")
    private @Nullable String watchdog;

    @Option(names = "--pvpanic", description = "exit with status 13 when the guest's kernel panics")
    private boolean pvpanic;

    @Option(
            names = "--display",
            paramLabel = DisplayConfig.SYNTAX,
            description =
                    "a screen with keyboard and tablet: print its address in the web console, listen for"
                            + " VNC viewers on a private socket or a port of 127.0.0.1, or neither")
    private @Nullable String display;

    /** Returns the requested devices. */
    List<DeviceConfig> configs() {
        List<DeviceConfig> configs = new ArrayList<>();
        String sockets = vsock;
        if (sockets != null) {
            configs.add(VsockConfig.parse(sockets));
        }
        String size = balloon;
        if (size != null) {
            configs.add(new BalloonConfig(size.equals("0") ? 0 : MemorySize.parse(size)));
        }
        String action = watchdog;
        if (action != null) {
            configs.add(WatchdogConfig.parse(action));
        }
        if (pvpanic) {
            configs.add(new PanicConfig());
        }
        String screen = display;
        if (screen != null) {
            configs.add(DisplayConfig.parse(screen));
        }
        return configs;
    }
}
