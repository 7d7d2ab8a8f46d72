package io.queztl.cluster.content;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.rpc.RpcServer;
import io.queztl.api.spec.Digest;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.api.spec.ImageReference;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.VmShares;
import io.queztl.cluster.peer.Peers;
import io.queztl.cluster.state.MemoryStore;
import io.queztl.guests.kernel.KernelStore;
import io.queztl.guests.oci.ImageBlobs;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.ImageWork;
import io.queztl.guests.stock.StockGuest;
import io.queztl.node.LocalNode;
import io.queztl.store.transfer.Content;
import io.queztl.store.transfer.ContentStore;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Two nodes with caches of their own; the second has never fetched anything. */
final class GuestSupplyTest {
    private static final Guest.Linux LINUX = new Guest.Linux(null, false, false, false);

    @TempDir Path folder;
    private Home first;
    private Home second;
    private GuestSupply supply;

    private Home home(String name) throws IOException {
        String path = Files.createDirectory(folder.resolve(name)).toString();
        return new Home(Map.of("XDG_DATA_HOME", path + "/data", "XDG_CACHE_HOME", path + "/cache"));
    }

    @BeforeEach
    void connect() throws IOException {
        first = home("first");
        second = home("second");
        DataFolder.createPrivate(DataFolder.of(second));
        Peers peers =
                new Peers() {
                    @Override
                    public <T> T service(String node, Class<T> type) {
                        return type.cast(new ContentReceiver(second));
                    }

                    @Override
                    public <T> T service(String node, Class<T> type, Duration timeout) {
                        return service(node, type);
                    }
                };
        supply =
                new GuestSupply(
                        new Cluster(
                                "first",
                                new LocalNode(first),
                                new MemoryStore(),
                                peers,
                                new RpcServer(first),
                                _ -> null,
                                1,
                                _ -> {},
                                new VmShares()));
    }

    private VmSpec supply(Guest guest, TransferMeter meter) throws Exception {
        return supply.supplyStored("second", VmSpec.builder(guest).build(), true, meter);
    }

    private static TransferMeter meter() {
        return new TransferMeter(0, (_, _) -> {});
    }

    private void addKernel(Home home, String content) throws IOException {
        KernelStore.of(home).add(Files.writeString(folder.resolve("tiny"), "\u007fELF" + content));
    }

    @Test
    void stockKernel_arrivesOnceAndNeedsNoApt() throws Exception {
        CacheFolder user = CacheFolder.of(new Home(System.getenv()));
        StockGuest original = StockGuest.obtain(user, _ -> {});
        Path cached = Objects.requireNonNull(original.kernel().getParent());
        StockGuest.adopt(
                CacheFolder.of(first),
                StockGuest.Flavour.CLOUD,
                work -> {
                    for (Path file : StockGuest.cachedFiles(user, StockGuest.Flavour.CLOUD)) {
                        Path copy = work.resolve(cached.relativize(file));
                        Files.createDirectories(copy.getParent());
                        Files.copy(file, copy);
                    }
                });

        supply(new Guest.Stock(null, LINUX), meter());
        List<String> steps = new ArrayList<>();
        StockGuest arrived = StockGuest.obtain(CacheFolder.of(second), steps::add);
        assertThat(steps).isEmpty();
        assertThat(Files.mismatch(arrived.kernel(), original.kernel())).isEqualTo(-1);

        TransferMeter again = meter();
        supply(new Guest.Stock(null, LINUX), again);
        assertThat(again.sentBytes()).isZero();
    }

    @Test
    void defaultKernelWhoseNameIsTaken_arrivesUnderAnotherNameThatTheSpecUses() throws Exception {
        addKernel(first, "mine");
        KernelStore.of(first).choose("tiny");
        addKernel(second, "theirs");

        String name =
                ((Guest.Stock) supply(new Guest.Stock(null, LINUX), meter()).guest())
                        .linux()
                        .kernel();

        assertThat(name).matches("tiny-[0-9a-f]{8}");
        assertThat(KernelStore.of(second).get(Objects.requireNonNull(name)).kernel())
                .hasContent("\u007fELFmine");
        assertThat(KernelStore.of(second).get("tiny").kernel()).hasContent("\u007fELFtheirs");
    }

    private static ImageStore images(Home home) {
        return new ImageStore(CacheFolder.of(home), home, _ -> {});
    }

    private ImageStore.Image addImage(Home home, String variable) throws IOException {
        byte[] emptyArchive = new byte[1024];
        Path layer =
                Files.write(CacheFolder.of(home).folder("").resolve("layer.tar"), emptyArchive);
        String config =
                """
                {"os":"linux","architecture":"amd64","config":{"Env":["%s=1"]},"rootfs":{"type":"layers","diff_ids":["%s"]}}
                """
                        .formatted(variable, Digest.of(emptyArchive));
        return images(home)
                .make(
                        config.getBytes(StandardCharsets.UTF_8),
                        List.of(layer),
                        ImageReference.parse("app:1"));
    }

    @Test
    void imageWhoseNameIsTaken_arrivesUnderItsDigest() throws Exception {
        ImageStore.Image mine = addImage(first, "MINE");
        ImageStore.Image theirs = addImage(second, "THEIRS");

        VmSpec spec =
                supply(Guest.Image.of("app:1", List.of(), ImageOverrides.NONE, LINUX), meter());

        String name = ((Guest.Image) spec.guest()).image();
        assertThat(name).isEqualTo("docker.io/library/app@" + mine.digest());
        Path disk = images(second).stored(ImageReference.parse(name)).disk();
        assertThat(ContentStore.of(second).identify(disk).digest())
                .isEqualTo(ContentStore.of(first).identify(mine.disk()).digest());
        assertThat(images(second).stored(ImageReference.parse("app:1")).digest())
                .isEqualTo(theirs.digest());
        try (ImageWork work = images(second).work()) {
            ImageBlobs arrived = work.export(images(second).stored(ImageReference.parse(name)));
            assertThat(arrived.all()).hasSize(3);
            assertThat(arrived.manifest().digest()).isEqualTo(mine.digest());
        }
    }

    @Test
    void cancelledTransfer_installsNothing() throws Exception {
        addImage(first, "MINE");
        TransferMeter meter = meter();
        meter.cancel();
        assertThatThrownBy(() ->
                        supply(
                                Guest.Image.of("app:1", List.of(), ImageOverrides.NONE, LINUX),
                                meter))
                .isInstanceOf(InterruptedIOException.class);
        assertThat(images(second).list()).isEmpty();
    }

    @Test
    void moreThanTheDiskHolds_isRefusedBeforeItIsSent() {
        Content huge = new Content("0".repeat(64), 1L << 55, 0);
        assertThatThrownBy(() -> new ContentReceiver(second).receive(List.of(huge)))
                .hasMessageContaining("too little disk space in " + DataFolder.of(second));
    }
}
