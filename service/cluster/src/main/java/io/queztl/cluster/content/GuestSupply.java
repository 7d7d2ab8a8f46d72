package io.queztl.cluster.content;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageReference;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.cluster.member.Cluster;
import io.queztl.guests.kernel.KernelStore;
import io.queztl.guests.kernel.OwnKernel;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.stock.StockFirmware;
import io.queztl.guests.stock.StockGuest;
import io.queztl.store.transfer.ContentStore;
import io.queztl.vmm.config.DisplayConfig;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Gives another node the image, kernel and firmware that a VM would boot on this one, so that it
 * needs no registry, login or apt. Files that the user has named are not among them.
 */
public final class GuestSupply {
    private final Cluster cluster;

    /** Creates the supply of a member. */
    public GuestSupply(Cluster cluster) {
        this.cluster = cluster;
    }

    /**
     * Supplies a new VM, after pulling or fetching what this node lacks.
     *
     * @return the definition to run on {@code node}
     */
    public VmDefinition supply(String node, VmDefinition definition, Consumer<String> progress)
            throws IOException, InterruptedException {
        VmSpec spec = definition.spec();
        CacheFolder cache = CacheFolder.of(cluster.home());
        if (spec.guest() instanceof Guest.Image image) {
            new ImageStore(cache, cluster.home(), progress).obtain(image);
            spec =
                    spec.booting(
                            image.pull() == Guest.Pull.ALWAYS
                                    ? image.pulled(Guest.Pull.MISSING)
                                    : image);
        }
        if (usesStockFiles(spec.guest())) {
            StockGuest.obtain(cache, progress);
        }
        TransferMeter meter = new TransferMeter(0, (_, _) -> {});
        return definition.withSpec(
                supplyTo(new OtherNode(node, meter, progress), cluster.home(), spec, true));
    }

    /**
     * Supplies what a VM's next boot needs, as far as this node has it.
     *
     * @param withImage false if the VM has a root disk, and so no longer needs its image
     * @return the spec to store on {@code node}
     */
    public VmSpec supplyStored(String node, VmSpec spec, boolean withImage, TransferMeter meter)
            throws IOException, InterruptedException {
        return supplyTo(new OtherNode(node, meter, _ -> {}), cluster.home(), spec, withImage);
    }

    private static boolean usesStockFiles(Guest guest) {
        return guest instanceof Guest.Stock
                || guest instanceof Guest.Image
                || guest instanceof Guest.Kernel given
                        && (given.kernel() == null || given.exec() != null);
    }

    /** Where the parts of a VM go: another node, or a backup. */
    public interface Receiver {
        /** Takes a part's files, of which there may be none, and returns its name there. */
        String deliver(GuestPart part, Map<String, Path> files, String what)
                throws IOException, InterruptedException;

        /** Returns the kernel that guests boot there unless they name one. */
        String defaultKernel();
    }

    /** Like {@link #supplyStored}, for any receiver. */
    public static VmSpec supplyTo(Receiver receiver, Home home, VmSpec spec, boolean withImage)
            throws IOException, InterruptedException {
        return new Delivery(home, receiver).all(spec, withImage);
    }

    /** The parts of one VM on their way to one receiver. */
    private static final class Delivery {
        private final Home home;
        private final CacheFolder cache;
        private final Receiver receiver;

        Delivery(Home home, Receiver receiver) {
            this.home = home;
            this.receiver = receiver;
            cache = CacheFolder.of(home);
        }

        VmSpec all(VmSpec spec, boolean withImage) throws IOException, InterruptedException {
            if (usesStockFiles(spec.guest()) || spec.guest() instanceof Guest.Debian) {
                stock(StockGuest.Flavour.CLOUD);
                if (!spec.devices(ShareConfig.class).isEmpty()
                        || !spec.devices(DisplayConfig.class).isEmpty()) {
                    stock(StockGuest.Flavour.GENERIC); // it has 9P and DRM
                }
            }
            return spec.booting(
                    switch (spec.guest()) {
                        case Guest.Image image ->
                                image.from(
                                        withImage ? image(image.image()) : image.image(),
                                        kernel(image.linux()));
                        case Guest.Stock stock ->
                                new Guest.Stock(stock.exec(), kernel(stock.linux()));
                        case Guest.Debian debian ->
                                new Guest.Debian(
                                        debian.firstBoot(),
                                        debian.persist(),
                                        kernel(debian.linux()));
                        case Guest.Kernel given when usesStockFiles(given) ->
                                new Guest.Kernel(
                                        given.kernel(),
                                        given.initrd(),
                                        given.exec(),
                                        kernel(given.linux()));
                        case Guest.Firmware firmware
                                when StockFirmware.isName(firmware.firmware()) -> {
                            String name = firmware.firmware();
                            receiver.deliver(
                                    new GuestPart(GuestPart.Kind.FIRMWARE, name, ""),
                                    StockFirmware.localFiles(name, cache),
                                    "the firmware");
                            yield firmware;
                        }
                        default -> spec.guest();
                    });
        }

        private void stock(StockGuest.Flavour flavour) throws IOException, InterruptedException {
            List<Path> cached = StockGuest.cachedFiles(cache, flavour);
            Map<String, Path> files = new TreeMap<>();
            for (Path file : cached) {
                files.put(folderOf(cached.getFirst()).relativize(file).toString(), file);
            }
            receiver.deliver(
                    new GuestPart(GuestPart.Kind.STOCK_KERNEL, flavour.name(), ""),
                    files,
                    "the kernel");
        }

        private String image(String name) throws IOException, InterruptedException {
            ImageStore images = new ImageStore(cache, home, _ -> {});
            ImageReference reference = ImageReference.parse(name);
            ImageStore.Image image = images.find(reference);
            if (image == null) {
                return name;
            }
            GuestPart.Kind kind =
                    images.isPulled(reference)
                            ? GuestPart.Kind.PULLED_IMAGE
                            : GuestPart.Kind.OWN_IMAGE;
            return receiver.deliver(
                    new GuestPart(kind, name, image.digest()),
                    filesIn(folderOf(image.disk())),
                    name);
        }

        /** Names the kernel in the settings if the other node would choose another. */
        private Guest.Linux kernel(Guest.Linux linux) throws IOException, InterruptedException {
            KernelStore kernels = KernelStore.of(home);
            String name = Objects.requireNonNullElseGet(linux.kernel(), kernels::chosen);
            if (!name.equals(KernelStore.STOCK) && kernels.knows(name)) {
                OwnKernel kernel = kernels.get(name);
                String digest = ContentStore.of(home).identify(kernel.kernel()).digest();
                name =
                        receiver.deliver(
                                new GuestPart(GuestPart.Kind.OWN_KERNEL, name, digest),
                                filesIn(kernel.folder()),
                                "the kernel");
            }
            return linux.kernel() == null && name.equals(receiver.defaultKernel())
                    ? linux
                    : new Guest.Linux(
                            linux.append(),
                            linux.unpackInitrd(),
                            linux.verbose(),
                            linux.cold(),
                            name);
        }
    }

    private final class OtherNode implements Receiver {
        private final String node;
        private final ContentPeer peer;
        private final ContentSender sender;
        private final Consumer<String> progress;

        OtherNode(String node, TransferMeter meter, Consumer<String> progress) {
            this.node = node;
            this.progress = progress;
            peer = cluster.peers().service(node, ContentPeer.class);
            sender = new ContentSender(cluster.home(), peer, meter);
        }

        @Override
        public String defaultKernel() {
            return peer.defaultKernel();
        }

        @Override
        public String deliver(GuestPart part, Map<String, Path> files, String what)
                throws IOException, InterruptedException {
            String name = files.isEmpty() ? part.name() : peer.find(part);
            if (name != null) {
                return name;
            }
            progress.accept("copying %s to node '%s'".formatted(what, node));
            // The disk of an image becomes the base of VMs, which may migrate to this node.
            boolean image =
                    part.kind() == GuestPart.Kind.PULLED_IMAGE
                            || part.kind() == GuestPart.Kind.OWN_IMAGE;
            return peer.install(part, sender.send(files, _ -> image));
        }
    }

    private static Path folderOf(Path file) {
        return Objects.requireNonNull(file.getParent());
    }

    private static Map<String, Path> filesIn(Path folder) throws IOException {
        try (Stream<Path> files = Files.walk(folder)) {
            return files.filter(Files::isRegularFile)
                    .filter(file -> FileNames.isPlain(folder.relativize(file).toString()))
                    .collect(
                            Collectors.toMap(
                                    file -> folder.relativize(file).toString(), file -> file));
        }
    }
}
