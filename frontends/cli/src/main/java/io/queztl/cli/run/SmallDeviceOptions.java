package io.queztl.cli.run;

import io.queztl.base.CommandException;
import io.queztl.vmm.config.BalloonConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DisplayConfig;
import io.queztl.vmm.config.GpuConfig;
import io.queztl.vmm.config.MemorySize;
import io.queztl.vmm.config.PanicConfig;
import io.queztl.vmm.config.VsockConfig;
import io.queztl.vmm.config.WatchdogConfig;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Stack;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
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

    @Option(
            names = "--gpu",
            paramLabel = "BACKEND",
            preprocessor = ValueAfterEquals.class,
            description =
                    "an OpenCL GPU: the simulator, or --gpu=host or =cluster; limits follow, as in --gpu=simulator,memory=512M,time=50%%")
    private @Nullable String gpu;

    @Option(names = "--gpus", paramLabel = "all", description = "--gpu, as Docker spells it")
    private @Nullable String gpus;

    /** Keeps {@code --gpu} from taking the image's name as its value. */
    static final class ValueAfterEquals implements CommandLine.IParameterPreprocessor {
        @Override
        public boolean preprocess(
                Stack<String> words,
                CommandLine.Model.CommandSpec command,
                CommandLine.Model.ArgSpec option,
                Map<String, Object> info) {
            if (!"=".equals(info.get("separator"))) {
                words.push("simulator");
            }
            return false;
        }
    }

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
        if (gpus != null && !gpus.matches("all|1|device=0")) {
            throw CommandException.usage(
                    "--gpus takes 'all', since a guest has one GPU, not '%s'.".formatted(gpus));
        }
        if (gpu != null || gpus != null) {
            configs.add(gpu == null ? GpuConfig.DEFAULT : GpuConfig.parse(gpu));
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
