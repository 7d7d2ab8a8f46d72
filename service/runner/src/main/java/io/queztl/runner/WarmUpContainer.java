package io.queztl.runner;

import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.Volume;
import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.files.WorkFolder;
import io.queztl.base.process.HostIo;
import io.queztl.devices.net.user.UserNetworkOptions;
import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Log;
import io.queztl.runner.start.BootAhead;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.VmException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BooleanSupplier;

/**
 * A container of the stock busybox that runs {@code warm-up.sh}, so that HotSpot compiles what
 * containers need. Its image and its mounts are in a scratch folder.
 */
final class WarmUpContainer {
    private static final int BOUND_FILES = 100;

    private WarmUpContainer() {}

    /**
     * Runs it with the size of another container, until it ends or is {@code over}.
     *
     * @param round counts the runs, which begin with different parts of the script
     * @return false if it has failed, or if its guest would have to boot
     */
    static boolean run(Home home, VmSpec like, int round, BooleanSupplier over)
            throws InterruptedException {
        try (WarmUpClient client = new WarmUpClient()) {
            CacheFolder cache = CacheFolder.of(home);
            VmSpec spec = sized(like, round, client.port());
            if (!BootAhead.isCached(home, spec)) {
                return false;
            }
            Path scratch = WorkFolder.make(cache.folder("runs"), "run-");
            try (DurableFiles.Draft _ = DurableFiles.draft(scratch)) {
                SoftwareAccelerator.setWarmingUp(true);
                return run(home, spec, scratch, over) || over.getAsBoolean();
            } finally {
                SoftwareAccelerator.setWarmingUp(false);
                FileTrees.deleteQuietly(scratch);
            }
        } catch (IOException | CommandException | VmException e) {
            Log.debug(WarmUpContainer.class, "the warm-up of a runner", e);
            return false;
        }
    }

    private static VmSpec sized(VmSpec like, int round, int clientPort) throws IOException {
        UserNetworkOptions network = UserNetworkOptions.DEFAULT.withHostLoopback();
        String script = "client='%s %d'\n%s".formatted(network.gateway(), clientPort, script());
        return BusyboxImage.container(
                        script, Integer.toString(round), like.cpus(), like.memoryBytes())
                .toBuilder()
                .maximum(like.maximum())
                .devices(List.of(new NetConfig(new NetConfig.UserLink(network), null, 0, null)))
                .build();
    }

    private static String script() throws IOException {
        try (InputStream in = WarmUpContainer.class.getResourceAsStream("warm-up.sh")) {
            return new String(Objects.requireNonNull(in).readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    private static boolean run(Home home, VmSpec spec, Path scratch, BooleanSupplier over)
            throws IOException, InterruptedException {
        Map<String, String> environment = new HashMap<>(home.environment());
        environment.put("XDG_DATA_HOME", scratch.toString());
        Home own = new Home(environment);
        byte[] busybox = BusyboxImage.store(own);

        Path bound = Files.createDirectory(scratch.resolve("bound"));
        Files.write(bound.resolve("busybox"), busybox);
        for (int i = 0; i < BOUND_FILES; i++) {
            Files.write(bound.resolve(Integer.toString(i)), new byte[i * i]);
        }
        List<Volume> volumes =
                List.of(
                        Volume.of(bound, "/bound", false),
                        Volume.of(Files.createDirectory(scratch.resolve("data")), "/data", true));
        VmSpec mounting = spec.sharing(Volume.shares(volumes), Volume.paths(volumes));
        return !over.getAsBoolean()
                && new VmRunner(own, mounting, HostIo.NONE, RunListener.NONE)
                                .rehearsal(over)
                                .run(ending -> ending.status().orElse(ExitStatus.TERMINATED))
                        == ExitStatus.OK;
    }
}
