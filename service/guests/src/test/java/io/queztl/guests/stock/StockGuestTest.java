package io.queztl.guests.stock;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Kernels as different releases pack them, by the host's apt from a repository in a folder. */
class StockGuestTest {
    private static final String SPLIT = "7.2.1+deb14-cloud-amd64";
    private static final String TREE = "usr/lib/modules/" + SPLIT + "/";

    @TempDir Path folder;
    private DebRepository packages;
    private final List<String> progress = new ArrayList<>();

    @BeforeEach
    void needsApt() {
        Prerequisites.require(
                Files.isExecutable(Path.of("/usr/bin/apt-get")),
                "there is no apt-get on this host");
        packages = new DebRepository(folder);
    }

    private void publish(String name, String depends, String compression, Map<String, byte[]> files)
            throws IOException {
        packages.publish(name, depends, compression, files);
    }

    private StockGuest obtain(StockGuest.Flavour flavour) throws IOException {
        return StockGuest.obtain(
                new CacheFolder(folder.resolve("cache")), sources(), flavour, progress::add);
    }

    private AptSources sources() throws IOException {
        return AptSources.of(new Home(Map.of(AptSources.VARIABLE, packages.sources().toString())));
    }

    private void publishBusybox() throws Exception {
        publish("busybox-static", "", ".xz", Map.of("usr/bin/busybox", bytes("busybox")));
    }

    private static byte[] bytes(String text) {
        return text.getBytes(US_ASCII);
    }

    private static List<String> names(StockGuest guest, List<String> driver) {
        return StockModules.files(guest.modules(), List.of(driver)).stream()
                .map(file -> file.getFileName().toString())
                .toList();
    }

    /** Modules below /lib, as they are; the bus is a module with modules of its own. */
    @Test
    void debian12_modulesAreLoadedBehindWhatTheyNeed() throws Exception {
        publishBusybox();
        publish("linux-image-cloud-amd64", "linux-image-6.1.0-9-cloud-amd64 (= 1)", "", Map.of());
        String modules = "lib/modules/6.1.0-9-cloud-amd64/";
        Map<String, byte[]> files = new LinkedHashMap<>();
        files.put("boot/vmlinuz-6.1.0-9-cloud-amd64", DebFile.kernel("6.1.0-9-cloud-amd64"));
        files.put(modules + "modules.builtin", bytes("kernel/fs/ext4/ext4.ko\n"));
        files.put(modules + "kernel/virtio_pci.ko", DebFile.module("virtio,new-helper"));
        files.put(modules + "kernel/new_helper.ko", DebFile.module(""));
        files.put(modules + "kernel/virtio.ko", DebFile.module(""));
        files.put(modules + "kernel/virtio-rng.ko", DebFile.module("virtio"));
        files.put(modules + "kernel/virtio_blk.ko", DebFile.module("virtio"));
        files.put(modules + "kernel/virtio_console.ko", DebFile.module("virtio"));
        files.put(modules + "kernel/other.ko", DebFile.module(""));
        publish("linux-image-6.1.0-9-cloud-amd64", "kmod, linux-base (>= 4)", ".xz", files);

        StockGuest guest = obtain(StockGuest.Flavour.CLOUD);
        assertThat(guest.release()).isEqualTo("6.1.0-9-cloud-amd64");
        assertThat(guest.kernel()).hasBinaryContent(DebFile.kernel("6.1.0-9-cloud-amd64"));
        assertThat(guest.busybox()).hasContent("busybox");
        assertThat(names(guest, StockModules.ENTROPY))
                .containsExactly("virtio.ko", "new_helper.ko", "virtio_pci.ko", "virtio_rng.ko");
        assertThat(names(guest, StockModules.DISK)).endsWith("virtio_blk.ko");
        assertThat(guest.modules().resolve("other.ko")).doesNotExist();
        assertThatThrownBy(() -> names(guest, StockModules.SHARE))
                .isInstanceOf(CommandException.class)
                .hasMessageContaining("lacks the driver 9p");

        progress.clear();
        assertThat(obtain(StockGuest.Flavour.CLOUD)).isEqualTo(guest);
        assertThat(progress).isEmpty();
    }

    /** Modules below /usr/lib, compressed; the bus is built in. */
    @Test
    void debian13_compressedModulesAreUnpacked_whatIsBuiltInIsTakenAsGiven() throws Exception {
        publishBusybox();
        publish("linux-image-amd64", "linux-image-6.12.1+deb13-amd64 (= 1)", "", Map.of());
        String modules = "usr/lib/modules/6.12.1+deb13-amd64/";
        Map<String, byte[]> files = new LinkedHashMap<>();
        files.put("boot/vmlinuz-6.12.1+deb13-amd64", DebFile.kernel("6.12.1+deb13-amd64"));
        files.put(modules + "modules.builtin", bytes(DebFile.BUILT_IN));
        files.put(modules + "kernel/net/9p/9pnet.ko.xz", DebFile.module("netfs"));
        files.put(modules + "kernel/fs/9p/9p.ko.xz", DebFile.module("netfs,9pnet"));
        files.put(modules + "kernel/net/9p/9pnet_virtio.ko.xz", DebFile.module("9pnet"));
        files.put(modules + "kernel/fs/netfs/netfs.ko.xz", DebFile.module(""));
        publish("linux-image-6.12.1+deb13-amd64", "kmod", ".xz", files);

        StockGuest guest = obtain(StockGuest.Flavour.GENERIC);
        assertThat(names(guest, StockModules.SHARE))
                .containsExactly("netfs.ko", "9pnet.ko", "9p.ko", "9pnet_virtio.ko");
        assertThat(guest.modules().resolve("9p.ko"))
                .hasBinaryContent(DebFile.module("netfs,9pnet"));
        assertThat(names(guest, StockModules.CONSOLE)).isEmpty();
    }

    /** Kernel and modules in packages of their own, all of it compressed with zstd. */
    @Test
    void ubuntu_modulesAreInOtherPackages() throws Exception {
        publishBusybox();
        publish("linux-image-virtual", "linux-image-6.8.0-31-generic", "", Map.of());
        publish(
                "linux-image-6.8.0-31-generic",
                "kmod, linux-base (>= 4.5), linux-modules-6.8.0-31-generic",
                ".zst",
                Map.of("boot/vmlinuz-6.8.0-31-generic", DebFile.kernel("6.8.0-31-generic")));
        String modules = "lib/modules/6.8.0-31-generic/";
        publish(
                "linux-modules-6.8.0-31-generic",
                "",
                ".zst",
                Map.of(
                        modules + "modules.builtin",
                        bytes(DebFile.BUILT_IN),
                        modules + "kernel/virtio_net.ko.zst",
                        DebFile.module("net_failover"),
                        modules + "kernel/net_failover.ko.zst",
                        DebFile.module("")));

        StockGuest guest = obtain(StockGuest.Flavour.CLOUD);
        assertThat(guest.release()).isEqualTo("6.8.0-31-generic");
        assertThat(names(guest, StockModules.NETWORK))
                .containsExactly("net_failover.ko", "virtio_net.ko");
    }

    /**
     * Publishes the packages of Debian 14, with these files in those of the kernel and the list.
     */
    private void publishSplit(Map<String, byte[]> binary, Map<String, byte[]> base)
            throws Exception {
        publishBusybox();
        publish("linux-image-cloud-amd64", "linux-image-%s (= 1.0)".formatted(SPLIT), "", Map.of());
        publish(
                "linux-image-" + SPLIT,
                "linux-base-%1$s, linux-binary-%1$s, linux-modules-%1$s, kmod, a-virtual-one | kmod"
                        .formatted(SPLIT),
                "",
                Map.of());
        publish("kmod", "", "", Map.of("usr/bin/kmod", bytes("kmod")));
        publish("linux-base-" + SPLIT, "", ".xz", base);
        publish("linux-binary-" + SPLIT, "", "", binary);
        publish(
                "linux-modules-" + SPLIT,
                "",
                "",
                Map.of(
                        TREE + "kernel/virtio_net.ko.xz", DebFile.module("new_helper"),
                        TREE + "kernel/new_helper.ko.xz", DebFile.module("")));
    }

    private void publishSplit() throws Exception {
        publishSplit(
                Map.of(TREE + "vmlinuz", DebFile.kernel(SPLIT)),
                Map.of(TREE + "modules.builtin", bytes(DebFile.BUILT_IN)));
    }

    @Test
    void debian14_kernelModulesAndListAreInThreePackages_andNoOtherIsDownloaded() throws Exception {
        publishSplit();
        StockGuest guest = obtain(StockGuest.Flavour.CLOUD);
        assertThat(guest.release()).isEqualTo(SPLIT);
        assertThat(guest.kernel()).hasBinaryContent(DebFile.kernel(SPLIT));
        assertThat(guest.bootFile()).isRegularFile().isNotEqualTo(guest.kernel());
        assertThat(names(guest, StockModules.NETWORK))
                .containsExactly("new_helper.ko", "virtio_net.ko");
        assertThat(progress).noneMatch(line -> line.contains("kmod"));
    }

    @Test
    void namesThatTellNothing_areSearchedUntilTheKernelIsComplete() throws Exception {
        publishBusybox();
        publish("linux-image-cloud-amd64", "one, two", "", Map.of());
        publish("one", "three, four, unneeded", "", Map.of("boot/memtest", new byte[4096]));
        publish("two", "one", "", Map.of("opt/core", DebFile.kernel(SPLIT)));
        publish("three", "", "", Map.of(TREE + "modules.builtin", bytes(DebFile.BUILT_IN)));
        publish("four", "", "", Map.of(TREE + "virtio_net.ko", DebFile.module("")));
        publish("unneeded", "", "", Map.of());
        assertThat(names(obtain(StockGuest.Flavour.CLOUD), StockModules.NETWORK))
                .containsExactly("virtio_net.ko");
        assertThat(progress).noneMatch(line -> line.contains("unneeded"));
    }

    @ParameterizedTest
    @CsvSource({
        "text, lack a kernel",
        "truncated, cannot unpack Linux " + SPLIT,
        "other release, lack the file modules.builtin of Linux 6.1",
        "no list, lack the file modules.builtin",
        "no bus, lack the driver virtio_pci"
    })
    void kernelThatCannotBoot_isRefused_andNotCached(String fault, String message)
            throws Exception {
        byte[] kernel =
                switch (fault) {
                    case "text" -> bytes("kernel");
                    case "truncated" -> Arrays.copyOf(DebFile.kernel(SPLIT), 0x408);
                    default -> DebFile.kernel(fault.equals("other release") ? "6.1" : SPLIT);
                };
        String list = fault.equals("no bus") ? "kernel/ext4.ko\n" : DebFile.BUILT_IN;
        publishSplit(
                Map.of(TREE + "vmlinuz", kernel),
                fault.equals("no list") ? Map.of() : Map.of(TREE + "modules.builtin", bytes(list)));
        assertNothingIsCached(message);
    }

    private void assertNothingIsCached(String message) throws IOException {
        assertThatThrownBy(() -> obtain(StockGuest.Flavour.CLOUD))
                .isInstanceOf(CommandException.class)
                .hasMessageContaining(message)
                .hasMessageContaining(AptSources.VARIABLE);
        assertThat(folder.resolve("cache/debian" + sources().key()))
                .isDirectoryNotContaining("glob:**/*{vmlinuz,modules,busybox,stock.}*");
    }

    @ParameterizedTest
    @CsvSource({"(?m)=$, =-", "(?m)^virtio_gpu=, #"})
    void cachedKernelThatLacksDrivers_isFetchedAgain(String entry, String replacement)
            throws Exception {
        publishSplit();
        Path modules = obtain(StockGuest.Flavour.CLOUD).modules();
        Path index = modules.resolve(StockModules.INDEX);
        Properties whole = StockModules.index(modules);
        Files.writeString(index, Files.readString(index).replaceAll(entry, replacement));
        assertThat(StockModules.index(modules)).isNotEqualTo(whole);

        assertThat(StockModules.index(obtain(StockGuest.Flavour.CLOUD).modules())).isEqualTo(whole);
    }

    @Test
    void sourcesWithoutAKernel_areNamedAsTheCause() throws Exception {
        publishBusybox();
        assertThatThrownBy(() -> obtain(StockGuest.Flavour.CLOUD))
                .isInstanceOf(CommandException.class)
                .hasMessage(
                        "cannot fetch Debian's kernel and busybox: package linux-image-cloud-amd64 was not"
                                + " found in this host's apt sources; set QUEZTL_APT_SOURCES to a"
                                + " file with Debian's sources, or set QUEZTL_STOCK_DIR to a folder from 'queztl offline export FOLDER kernel' or to the folder 'stock' of a Queztl package.");
    }
}
