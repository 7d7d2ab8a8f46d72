package io.queztl.cluster.content;

import io.queztl.api.control.VmStream;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.FolderWriter;
import io.queztl.base.files.Home;
import io.queztl.guests.kernel.KernelStore;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.stock.StockFirmware;
import io.queztl.guests.stock.StockGuest;
import io.queztl.store.transfer.Content;
import io.queztl.store.transfer.ContentStore;
import io.queztl.store.transfer.TreeReceiver;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** This node's {@link ContentPeer}. */
public final class ContentReceiver implements ContentPeer {
    /** How long content that no VM or image uses stays, in case its VM migrates back. */
    private static final Duration UNUSED_LIFE = Duration.ofDays(1);

    /** The same when space is short. Migrations in progress rely on what they have asked for. */
    private static final Duration SHORTEST_LIFE = Duration.ofHours(1);

    /** Stays free, for records and logs. */
    private static final long RESERVE_BYTES = 16 << 20;

    private static final int SUFFIX_DIGITS = 8;
    private static final int MAX_KERNEL_STEM = 48;

    private final Home home;
    private final ContentStore store;

    /** Creates the service of a node. */
    public ContentReceiver(Home home) {
        this.home = home;
        store = ContentStore.of(home);
    }

    /** Deletes the content that has been unused for long. */
    public void collect() throws IOException {
        store.collect(Instant.now().minus(UNUSED_LIFE));
    }

    /**
     * Checks that the data folder can take the missing files and further bytes.
     *
     * @throws CommandException if it cannot
     */
    public void requireRoom(List<Content> files, long furtherBytes) throws IOException {
        Path data = DataFolder.of(home);
        Path vms = data.resolve("vms");
        long missing = bytes(missing(files));
        if (Files.isDirectory(vms) && !Files.getFileStore(vms).equals(Files.getFileStore(data))) {
            requireRoom(data, missing);
            requireRoom(vms, bytes(files) + furtherBytes); // they cannot be linked
        } else {
            requireRoom(data, missing + furtherBytes);
        }
    }

    private static long bytes(List<Content> files) {
        return files.stream().mapToLong(Content::allocatedBytes).sum();
    }

    private void requireRoom(Path folder, long bytes) throws IOException {
        long needed = bytes + RESERVE_BYTES;
        if (Files.getFileStore(folder).getUsableSpace() < needed) {
            store.collect(Instant.now().minus(SHORTEST_LIFE));
        }
        long free = Files.getFileStore(folder).getUsableSpace();
        if (free < needed) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "too little disk space in %s (%d MiB free, %d MiB needed); free some, or choose another node."
                            .formatted(folder, free >> 20, Math.ceilDiv(needed, 1 << 20)));
        }
    }

    @Override
    public List<Content> missing(List<Content> files) throws IOException {
        Map<String, Content> missing = new LinkedHashMap<>();
        for (Content file : files) {
            if (!store.has(file)) {
                missing.putIfAbsent(file.digest(), file);
            }
        }
        return List.copyOf(missing.values());
    }

    @Override
    public VmStream receive(List<Content> files) throws IOException {
        requireRoom(files, 0);
        Set<String> names = files.stream().map(Content::digest).collect(Collectors.toSet());
        Path work = store.workFolder();
        return new Download(
                TreeReceiver.ofContent(work, names::contains),
                () -> {
                    for (Content file : files) {
                        store.add(work.resolve(file.digest()), file);
                    }
                },
                () -> FileTrees.deleteQuietly(work));
    }

    /** Creates received files in a folder. */
    public void place(Map<String, Content> files, Path folder) throws IOException {
        for (Map.Entry<String, Content> file : files.entrySet()) {
            if (!FileNames.isPlain(file.getKey())) {
                throw new IOException("a received file has an invalid name");
            }
            store.place(file.getValue(), folder.resolve(file.getKey()));
        }
    }

    @Override
    public @Nullable String find(GuestPart part) throws IOException {
        CacheFolder cache = CacheFolder.of(home);
        return switch (part.kind()) {
            case STOCK_KERNEL ->
                    StockGuest.cachedFiles(cache, flavour(part)).isEmpty() ? null : part.name();
            case FIRMWARE ->
                    StockFirmware.localFiles(part.name(), cache).isEmpty() ? null : part.name();
            case PULLED_IMAGE, OWN_IMAGE, OWN_KERNEL -> {
                for (String name : List.of(part.name(), otherName(part))) {
                    if (part.digest().equals(digest(part, name))) {
                        yield name;
                    }
                }
                yield null;
            }
        };
    }

    /** Returns the digest of the image or kernel that has a name here; null if none has. */
    private @Nullable String digest(GuestPart part, String name) throws IOException {
        if (part.kind() == GuestPart.Kind.OWN_KERNEL) {
            KernelStore kernels = KernelStore.of(home);
            return kernels.knows(name) ? store.identify(kernels.get(name).kernel()).digest() : null;
        }
        ImageStore.Image image = images().find(ImageReference.parse(name));
        return image == null ? null : image.digest();
    }

    private static String otherName(GuestPart part) {
        if (part.kind() == GuestPart.Kind.OWN_KERNEL) {
            return String.format(
                    "%." + MAX_KERNEL_STEM + "s-%." + SUFFIX_DIGITS + "s",
                    part.name(),
                    part.digest());
        }
        ImageReference name = ImageReference.parse(part.name());
        return "%s/%s@%s".formatted(name.registry(), name.repository(), part.digest());
    }

    @Override
    public String install(GuestPart part, Map<String, Content> files) throws IOException {
        return adopt(part, folder -> place(files, folder));
    }

    /** Like {@link #install}, with files from elsewhere. */
    public String adopt(GuestPart part, FolderWriter writer) throws IOException {
        CacheFolder cache = CacheFolder.of(home);
        switch (part.kind()) {
            case STOCK_KERNEL -> StockGuest.adopt(cache, flavour(part), writer);
            case FIRMWARE -> StockFirmware.adopt(part.name(), cache, writer);
            case OWN_KERNEL -> {
                return KernelStore.of(home).put(freeName(part), writer).name();
            }
            case PULLED_IMAGE, OWN_IMAGE -> {
                boolean pulled = part.kind() == GuestPart.Kind.PULLED_IMAGE;
                String name = freeName(part);
                images().adopt(ImageReference.parse(name), part.digest(), pulled, writer);
                return name;
            }
        }
        return part.name();
    }

    /** An image or kernel of this node never loses its name to one of another node. */
    private String freeName(GuestPart part) throws IOException {
        String present = digest(part, part.name());
        return present == null || present.equals(part.digest()) ? part.name() : otherName(part);
    }

    @Override
    public void requireLayeredDisks() {}

    @Override
    public String defaultKernel() {
        return KernelStore.of(home).chosen();
    }

    private ImageStore images() {
        return new ImageStore(CacheFolder.of(home), home, _ -> {});
    }

    private static StockGuest.Flavour flavour(GuestPart part) {
        return StockGuest.Flavour.valueOf(part.name());
    }
}
