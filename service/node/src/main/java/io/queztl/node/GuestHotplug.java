package io.queztl.node;

import io.queztl.api.control.ExecClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.VmStream;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.process.InputSource;
import io.queztl.base.process.ShellText;
import io.queztl.guests.kernel.KernelStore;
import io.queztl.guests.kernel.OwnKernel;
import io.queztl.guests.stock.ShareScript;
import io.queztl.guests.stock.StockGuest;
import io.queztl.guests.stock.StockInitramfs;
import io.queztl.guests.stock.StockModules;
import io.queztl.store.vm.StoredVm;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.NetConfig;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * The guest's part in attaching and detaching a device, by scripts that its agent runs. Without an
 * agent, that part is the user's.
 */
final class GuestHotplug {
    private static final int LIMIT_SECONDS = 600;
    private static final int MAX_OUTPUT = 1000;

    private final LocalNode node;
    private final StoredVm vm;
    private final VmSpec spec;

    GuestHotplug(LocalNode node, StoredVm vm, VmSpec spec) {
        this.node = node;
        this.vm = vm;
        this.spec = spec;
    }

    boolean hasAgent() {
        return !spec.devices(AgentConfig.class).isEmpty();
    }

    /** Images and the stock guest have only the modules for the devices that they booted with. */
    void loadDriver(DeviceConfig device) throws IOException {
        List<String> drivers =
                device instanceof DiskConfig ? StockModules.DISK : StockModules.NETWORK;
        String release = run("lacks_driver " + drivers.getFirst(), null);
        if (!release.isEmpty()) {
            for (Path module : StockModules.files(modules(release), List.of(drivers))) {
                String name = String.valueOf(module.getFileName()).replace(".ko", "");
                run(
                        "load_module " + ShellText.quoted(name),
                        InputSource.of(new ByteArrayInputStream(Files.readAllBytes(module))));
            }
        }
    }

    private Path modules(String release) {
        Guest.Linux linux =
                switch (spec.guest()) {
                    case Guest.Image image -> image.linux();
                    case Guest.Stock stock -> stock.linux();
                    default -> null;
                };
        if (linux != null
                && KernelStore.of(node.home()).find(linux.kernel()) instanceof OwnKernel own) {
            return own.folder();
        }
        CacheFolder cache = CacheFolder.of(node.home());
        for (StockGuest.Flavour flavour : StockGuest.Flavour.values()) {
            if (StockGuest.identity(cache, flavour) != null) {
                StockGuest kernel = StockGuest.obtain(cache, flavour, _ -> {});
                if (kernel.release().equals(release)) {
                    return kernel.modules();
                }
            }
        }
        throw DevicePlan.refused(
                vm, "its running kernel has no driver for the device; stop it first");
    }

    /** Has the guest find a device, and mount or configure it. */
    void adopt(int slot, DeviceConfig device, @Nullable String mount) throws IOException {
        String script = "adopt %02x\n".formatted(slot);
        if (device instanceof DiskConfig disk && mount != null) {
            script +=
                    "SHARES="
                            + ShellText.quoted(
                                    ShareScript.lines(
                                            List.of(), List.of(disk), Map.of(disk.serial(), mount)))
                            + "\n"
                            + new String(StockInitramfs.shares(), StandardCharsets.UTF_8)
                            + "[ -z \"$missing\" ]";
        } else if (device instanceof NetConfig card) {
            script +=
                    switch (card.link()) {
                        case NetConfig.UserLink _, NetConfig.PasstLink _ -> "configure dhcp";
                        case NetConfig.TapLink tap when tap.address() != null ->
                                "configure " + tap.address() + " " + tap.gateway();
                        case NetConfig.TapLink _, NetConfig.SwitchLink _ -> "configure";
                    };
        }
        run(script, null);
    }

    /** Has the guest unmount a volume, and release a device unless that is in use. */
    void release(int slot, @Nullable String mount) throws IOException {
        run("release %02x %s".formatted(slot, mount == null ? "" : ShellText.quoted(mount)), null);
    }

    /** Returns the start of a script's output, as one line. */
    private String run(String calls, @Nullable InputSource input) throws IOException {
        if (!hasAgent()) {
            return "";
        }
        StringBuilder text = new StringBuilder();
        OutputStream output =
                new OutputStream() {
                    @Override
                    public void write(int b) {
                        if (text.length() < MAX_OUTPUT) {
                            text.append(b > ' ' && b <= '~' ? (char) b : ' ');
                        }
                    }
                };
        int status;
        try (VmStream stream =
                node.openExec(vm.id(), Operation.Exec.script(StockInitramfs.hotplug() + calls))) {
            FutureTask<Integer> script =
                    new FutureTask<>(() -> new ExecClient(stream).run(input, output, output));
            Thread.ofPlatform().daemon().name("queztl-hotplug").start(script);
            status = script.get(LIMIT_SECONDS, TimeUnit.SECONDS);
        } catch (TimeoutException e) {
            throw DevicePlan.refused(
                    vm,
                    "its guest has not answered for %d s; stop it first".formatted(LIMIT_SECONDS));
        } catch (ExecutionException e) {
            if (e.getCause() instanceof CommandException known) {
                throw known;
            }
            throw new IOException("the connection to its guest has failed", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("the change was interrupted", e);
        }
        String line = text.toString().replace("queztl: ", "").strip();
        if (status != 0) {
            throw DevicePlan.refused(
                    vm,
                    "in its guest, "
                            + (line.isEmpty()
                                    ? "a script has failed"
                                    : line.replaceFirst("[.]$", "")));
        }
        return line;
    }
}
