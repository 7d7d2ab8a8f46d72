package io.queztl.node.space;

import io.queztl.api.resource.ImageService;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.base.files.LockFile;
import io.queztl.base.files.WorkFolder;
import io.queztl.base.process.AotCache;
import io.queztl.guests.distro.Distro;
import io.queztl.guests.distro.DistroImage;
import io.queztl.guests.oci.GuestSummary;
import io.queztl.guests.oci.StepStore;
import io.queztl.store.snapshot.WarmStore;
import io.queztl.store.vm.LogMarks;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The items of an {@link Inventory} that are in the cache folder, other than OCI images. */
final class CacheItems {
    private static final String DEBIAN = "debian-12";
    private static final String KERNEL_BUILD = "kernel-build";
    private static final String LOG = ".log";
    private static final String OLD = ".old-";

    private final Home home;
    private final CacheFolder cache;
    private final Path root;

    CacheItems(Home home) {
        this.home = home;
        cache = CacheFolder.of(home);
        root = cache.root();
    }

    List<Item> debian(Needs needs) throws IOException {
        return unlessEmpty(
                lockedFolder(Category.DEBIAN, DEBIAN, needs.ofImage(ImageService.DEBIAN)));
    }

    List<Item> distros(Needs needs) throws IOException {
        List<Item> items = new ArrayList<>();
        for (Distro distro : Distro.ALL) {
            DistroImage image = new DistroImage(distro, home);
            String kept = needs.ofImage(GuestSummary.ofDistro(distro.name()));
            items.addAll(
                    unlessEmpty(
                            new Item(
                                    Category.DISTROS,
                                    distro.name(),
                                    List.of(image.folder()),
                                    kept,
                                    image::remove)));
        }
        return items;
    }

    List<Item> stock(Needs needs) throws IOException {
        List<Item> items = new ArrayList<>();
        for (Path folder :
                Item.entries(root, "firmware|llvm|opencl|debian(-generic)?(-[0-9a-f]{3,})?")) {
            items.addAll(
                    unlessEmpty(
                            lockedFolder(Category.STOCK, Item.nameOf(folder), needs.ofStock())));
        }
        return items;
    }

    List<Item> kernelBuilds() throws IOException {
        return unlessEmpty(lockedFolder(Category.KERNEL_BUILDS, KERNEL_BUILD, null));
    }

    /** Returns a folder that is filled under the cache's lock of the same name. */
    private Item lockedFolder(Category category, String name, @Nullable String kept) {
        Path folder = root.resolve(name);
        return new Item(category, name, List.of(folder), kept, () -> discard(folder, name));
    }

    private void discard(Path folder, String lockName) throws IOException {
        try (LockFile lock = LockFile.tryExclusive(root.resolve(lockName + ".lock"))) {
            if (lock == null) {
                throw new CommandException(
                        ErrorCode.CONFLICT, "another command is writing to %s.".formatted(folder));
            }
            WorkFolder.discard(folder, OLD);
        }
    }

    private static List<Item> unlessEmpty(Item item) throws IOException {
        return Item.entries(item.paths().getFirst(), "[^.].*").isEmpty()
                ? List.of()
                : List.of(item);
    }

    List<Item> warm() throws IOException {
        return unlessEmpty(
                new Item(
                        Category.WARM,
                        "warm",
                        List.of(root.resolve("warm")),
                        null,
                        new WarmStore(cache)::clear));
    }

    List<Item> steps() throws IOException {
        return unlessEmpty(
                new Item(
                        Category.STEPS,
                        "steps",
                        List.of(root.resolve("images/steps")),
                        null,
                        new StepStore(cache)::clear));
    }

    /** A JVM that has mapped a cache is not affected by its deletion. */
    List<Item> aot() throws IOException {
        List<Item> items = new ArrayList<>();
        for (Path file :
                Item.entries(AotCache.folder(home), "[0-9a-f]+(\\.daemon|\\.plain)?\\.aot")) {
            items.add(
                    new Item(
                            Category.AOT,
                            Item.nameOf(file),
                            List.of(file),
                            AotCache.isCurrent(file) ? "in use" : null,
                            () -> Files.deleteIfExists(file)));
        }
        items.addAll(
                unlessEmpty(
                        Item.fixed(
                                Category.AOT,
                                "jars",
                                List.of(root.resolve("jars")),
                                "deleted after 30 days without use")));
        return items;
    }

    List<Item> logs(List<String> running) throws IOException {
        List<Item> items = new ArrayList<>();
        for (Path log : Item.entries(root.resolve("logs"), "[^.].*\\" + LOG)) {
            String file = Item.nameOf(log);
            String name = file.substring(0, file.length() - LOG.length());
            Path marks = LogMarks.file(log);
            items.add(
                    new Item(
                            Category.LOGS,
                            name,
                            List.of(log, marks),
                            running.contains(name) ? "running" : null,
                            () -> {
                                Files.deleteIfExists(marks);
                                Files.deleteIfExists(log);
                            }));
        }
        return items;
    }

    List<Item> temporary() throws IOException {
        Path layers = root.resolve("images/layers");
        List<Item> items =
                new ArrayList<>(
                        unlessEmpty(
                                new Item(
                                        Category.TEMPORARY,
                                        "layers",
                                        List.of(layers),
                                        null,
                                        () -> discard(layers, "pulls"))));
        Path data = DataFolder.of(home);
        addAbandoned(items, root, ".debian-");
        addAbandoned(items, root.resolve("runs"), "run-");
        addAbandoned(items, root.resolve("runs"), "push-");
        addAbandoned(items, root.resolve("archives"), "queztl-load-");
        addAbandoned(items, data.resolve("templates"), "template-");
        for (Path parent :
                List.of(
                        root.resolve("warm"),
                        root.resolve("distros"),
                        data.resolve("disks"),
                        data.resolve("snapshots"),
                        data.resolve("ready"),
                        data.resolve("kernels"))) {
            addAbandoned(items, parent, ".new-");
        }
        return items;
    }

    private static void addAbandoned(List<Item> items, Path parent, String prefix)
            throws IOException {
        for (Path folder : WorkFolder.abandoned(parent, prefix)) {
            items.add(
                    new Item(
                            Category.TEMPORARY,
                            Item.nameOf(folder),
                            List.of(folder),
                            null,
                            () -> WorkFolder.clean(parent, prefix)));
        }
    }
}
