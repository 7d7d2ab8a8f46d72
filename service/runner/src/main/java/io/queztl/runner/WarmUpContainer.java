package io.queztl.runner;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.api.spec.ImageReference;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.Volume;
import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.files.WorkFolder;
import io.queztl.base.process.HostIo;
import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.stock.StockGuest;
import io.queztl.images.tar.TarWriter;
import io.queztl.images.tree.FileNode;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Log;
import io.queztl.runner.start.BootAhead;
import io.queztl.store.pool.PoolKey;
import io.queztl.vmm.config.VmException;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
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
    private static final String IMAGE = "localhost/queztl-warm-up";
    private static final String CONFIG =
            """
            {"architecture":"amd64","os":"linux","config":{"Env":["PATH=/bin"]},\
            "rootfs":{"type":"layers","diff_ids":["%s"]}}\
            """;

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
        try {
            CacheFolder cache = CacheFolder.of(home);
            VmSpec spec = sized(like, round);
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

    private static VmSpec sized(VmSpec like, int round) throws IOException {
        Guest.Image guest =
                Guest.Image.of(
                                IMAGE,
                                List.of(
                                        "/bin/busybox",
                                        "sh",
                                        "-c",
                                        script(),
                                        Integer.toString(round)),
                                ImageOverrides.NONE,
                                new Guest.Linux(null, false, false, false))
                        .pulled(Guest.Pull.NEVER);
        return PoolKey.vm(IMAGE, like.cpus(), like.memoryBytes(), List.of(), Map.of()).toBuilder()
                .maximum(like.maximum())
                .guest(guest)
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
        CacheFolder cache = CacheFolder.of(own);
        byte[] busybox = Files.readAllBytes(StockGuest.obtain(cache, _ -> {}).busybox());
        new ImageStore(cache, own, _ -> {})
                .importArchive(
                        new ByteArrayInputStream(layer(busybox)),
                        layer -> CONFIG.formatted(layer).getBytes(StandardCharsets.UTF_8),
                        ImageReference.parse(IMAGE));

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

    private static byte[] layer(byte[] busybox) throws IOException {
        ByteArrayOutputStream archive = new ByteArrayOutputStream();
        TarWriter tar = new TarWriter(archive);
        for (String folder : List.of("bin", "tmp")) {
            tar.add(folder, new FileNode(FileNode.Kind.DIRECTORY, 0755), _ -> {});
        }
        tar.add(
                "bin/busybox",
                new FileNode(FileNode.Kind.FILE, 0755).holding(0, busybox.length),
                out -> out.write(busybox));
        tar.finish();
        return archive.toByteArray();
    }
}
