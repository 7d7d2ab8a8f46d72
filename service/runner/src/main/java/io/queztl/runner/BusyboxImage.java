package io.queztl.runner;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.api.spec.ImageReference;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.stock.StockGuest;
import io.queztl.images.tar.TarWriter;
import io.queztl.images.tree.FileNode;
import io.queztl.store.pool.PoolKey;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.List;
import java.util.Map;

/** An image of the stock busybox, for containers that run in a process with its privileges. */
final class BusyboxImage {
    private static final String NAME = "localhost/queztl-warm-up";
    private static final String CONFIG =
            """
            {"architecture":"amd64","os":"linux","config":{"Env":["PATH=/bin"]},\
            "rootfs":{"type":"layers","diff_ids":["%s"]}}\
            """;

    private BusyboxImage() {}

    /** Returns a container that runs a script, with {@code argument} as its {@code $0}. */
    static VmSpec container(String script, String argument, int cpus, long memoryBytes) {
        Guest.Image guest =
                Guest.Image.of(
                                NAME,
                                List.of("/bin/busybox", "sh", "-c", script, argument),
                                ImageOverrides.NONE,
                                new Guest.Linux(null, false, false, false))
                        .pulled(Guest.Pull.NEVER);
        return PoolKey.vm(NAME, cpus, memoryBytes, List.of(), Map.of()).toBuilder()
                .guest(guest)
                .build();
    }

    /** Adds the image to the store of a scratch folder, and returns the program. */
    static byte[] store(Home scratch) throws IOException, InterruptedException {
        CacheFolder cache = CacheFolder.of(scratch);
        byte[] busybox = Files.readAllBytes(StockGuest.obtain(cache, _ -> {}).busybox());
        new ImageStore(cache, scratch, _ -> {})
                .importArchive(
                        new ByteArrayInputStream(layer(busybox)),
                        layer -> CONFIG.formatted(layer).getBytes(StandardCharsets.UTF_8),
                        ImageReference.parse(NAME));
        return busybox;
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
