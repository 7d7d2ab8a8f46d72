package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.api.control.ExecClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.VmStream;
import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.ExampleImages;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.stock.StockGuest;
import io.queztl.node.DemoCluster;
import io.queztl.node.LocalNode;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import io.queztl.store.volume.VolumeStore;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;

/**
 * A VM of a cluster that counts: it appends each number to a file on its root disk and to one in
 * its volume, syncs, and then prints the number. Its image exists only on the first node.
 *
 * @param name of the VM and of its volume
 */
public record CountingVm(TestCluster cluster, String name) {
    private static final String IMAGE = "counter:1";

    private static final String SCRIPT =
            """
            busybox touch /numbers; busybox cp /numbers /data/numbers
            n=$(busybox wc -l </numbers)
            exec 3>>/data/numbers
            while :; do
              n=$((n + 1)); echo $n >>/numbers; echo $n >&3; busybox sync
              echo number $n; busybox sleep 0.1
            done
            """;

    /** Runs it on a node, from the first one. */
    public static CountingVm run(TestCluster cluster, String name, int node) throws Exception {
        storeImage(cluster.home(1));
        new LocalNode(cluster.home(1)).volumes().create(name, Map.of());
        cluster.node(1)
                .done(
                        "run",
                        "-d",
                        "--name",
                        name,
                        "--node",
                        DemoCluster.name(node),
                        "-m",
                        "160M",
                        "-v",
                        name + ":/data",
                        IMAGE,
                        "sh",
                        "-c",
                        SCRIPT);
        CountingVm vm = new CountingVm(cluster, name);
        vm.awaitProgress();
        return vm;
    }

    /** Stores an image with busybox as its shell, and returns its name. */
    public static String storeImage(Home home) throws IOException {
        return storeImage(home, IMAGE);
    }

    /** Stores one whose digest depends on its name. */
    static String storeImage(Home home, String name) throws IOException {
        CacheFolder cache = CacheFolder.of(home);
        byte[] layer =
                ExampleImages.layer(
                        Files.readAllBytes(StockGuest.obtain(cache, _ -> {}).busybox()));
        String config =
                """
                {"os":"linux","architecture":"amd64","config":{"Env":["PATH=/bin","IMAGE=%s"]},
                "rootfs":{"type":"layers","diff_ids":["%s"]}}
                """
                        .formatted(name, Digest.of(layer));
        Path file = Files.write(DataFolder.of(home).resolve("layer.tar"), layer);
        new ImageStore(cache, home, _ -> {})
                .make(
                        config.getBytes(StandardCharsets.UTF_8),
                        List.of(file),
                        ImageReference.parse(name));
        Files.delete(file);
        return name;
    }

    /** Returns the node that has the VM. Calls for its own VMs need no other process. */
    public LocalNode node() {
        int owner =
                copies().entrySet().stream()
                        .filter(each -> each.getValue().isHere())
                        .findFirst()
                        .orElseThrow()
                        .getKey();
        return new LocalNode(cluster.home(owner));
    }

    private String shell(String line) throws IOException {
        Operation.Exec program =
                new Operation.Exec(
                        List.of("sh", "-c", line),
                        null,
                        List.of(),
                        null,
                        null,
                        null,
                        null,
                        false,
                        false,
                        false);
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        try (VmStream stream = node().openExec(name, program)) {
            assertThat(new ExecClient(stream).run(null, out, out)).isZero();
        }
        return out.toString(StandardCharsets.UTF_8);
    }

    /** Returns its folders by node number, including those that are arriving or have left. */
    public Map<Integer, StoredVm> copies() {
        Map<Integer, StoredVm> copies = new TreeMap<>();
        for (int node = 1; node <= cluster.size(); node++) {
            VmStore store = VmStore.of(cluster.home(node));
            for (StoredVm folder : store.folders()) {
                if (store.folder(folder.id()) instanceof StoredVm vm
                        && (vm.name() == null || name.equals(vm.name()))) {
                    copies.put(node, vm);
                }
            }
        }
        return copies;
    }

    /** Waits until one node has the VM and its volume, and no other node a trace of them. */
    public int awaitOneCopy() throws Exception {
        await("one copy of " + name)
                .until(() ->
                        copies().size() == 1
                                && copies().values().stream().allMatch(StoredVm::isHere));
        int owner = copies().keySet().iterator().next();
        for (int node = 1; node <= cluster.size(); node++) {
            assertThat(VolumeStore.of(cluster.home(node)).find(name) != null)
                    .as("the volume on node %d; the VM is on node %d", node, owner)
                    .isEqualTo(node == owner);
        }
        return owner;
    }

    public StoredVm stored() {
        return copies().values().stream().filter(StoredVm::isHere).findAny().orElseThrow();
    }

    private List<Integer> printed() throws IOException {
        String log = Files.readString(stored().log(), StandardCharsets.ISO_8859_1);
        return Pattern.compile("number (\\d+)\r?\n")
                .matcher(log)
                .results()
                .map(each -> Integer.valueOf(each.group(1)))
                .toList();
    }

    /** Waits until the guest has printed further numbers. */
    public void awaitProgress() throws Exception {
        int before = printed().size();
        await("output of " + name)
                .until(() -> {
                    assertThat(stored().running()).as("%s is running", name).isTrue();
                    return printed().size() > before + 1;
                });
    }

    /**
     * Checks that the guest runs, that no number was printed twice, and that both files have every
     * number once.
     *
     * @param kills how often it has been killed; the last output of a killed VM may be missing
     */
    public void verify(int kills) throws Exception {
        awaitProgress();
        List<Integer> printed = printed();
        assertThat(printed).isSorted().doesNotHaveDuplicates();
        if (kills == 0) {
            assertThat(printed).hasSize(printed.getLast());
        }
        String files = shell("cat /numbers; echo -; cat /data/numbers");
        assertThat(files.split("-\n", -1))
                .hasSize(2)
                .allSatisfy(file -> {
                    List<Integer> numbers = file.lines().map(Integer::valueOf).toList();
                    assertThat(numbers)
                            .isSorted()
                            .doesNotHaveDuplicates()
                            .hasSize(numbers.getLast());
                    assertThat(numbers.getLast()).isGreaterThanOrEqualTo(printed.getLast());
                });
    }

    /** Removes it and its volume. */
    void remove() throws Exception {
        LocalNode owner = new LocalNode(cluster.home(awaitOneCopy()));
        owner.remove(name, true);
        owner.volumes().remove(name);
    }
}
