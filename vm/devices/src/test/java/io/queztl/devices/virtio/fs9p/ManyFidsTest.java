package io.queztl.devices.virtio.fs9p;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.devices.share.NumberTable;
import io.queztl.devices.share.PathTree;
import io.queztl.devices.share.ShareException;
import io.queztl.testkit.random.Seeds;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** The tables behind a guest that keeps a fid for every file it has seen. */
class ManyFidsTest {
    @Test
    void aMillionFiles_fitIntoAHundredMegabytes() {
        PathTree tree = new PathTree(100 << 20);
        NumberTable fids = new NumberTable();
        int folder = PathTree.ROOT;
        for (int i = 0; i < 1_000_000; i++) {
            if (i % 1000 == 0) {
                folder = tree.child(PathTree.ROOT, "folder" + i / 1000);
            }
            fids.put(i, tree.child(folder, "file" + i), 0);
        }
        assertThat(tree.nodes()).isEqualTo(1_001_000);
        assertThat(fids.size()).isEqualTo(1_000_000);
        assertThat(tree.path(fids.node(777_777))).isEqualTo("folder777/file777777");
        // Each is forgotten with its last use.
        for (int i = 0; i < 1_000_000; i++) {
            tree.release(fids.node(i));
            fids.remove(i);
        }
        assertThat(tree.nodes()).isEqualTo(1_000);
        assertThat(fids.size()).isZero();
    }

    @Test
    void pathsWithoutEnd_areRefused() {
        PathTree tree = new PathTree(1 << 20);
        assertThatThrownBy(
                        () -> {
                            for (int i = 0; i < 1_000_000; i++) {
                                tree.child(PathTree.ROOT, "x".repeat(200) + i);
                            }
                        })
                .isInstanceOf(ShareException.class);
        assertThat(tree.nodes()).isBetween(1_000, 5_000);
    }

    @Test
    void table_doesWhatAMapDoes() {
        Random random = new Random(Seeds.seed("ManyFidsTest.table"));
        NumberTable table = new NumberTable();
        Map<Integer, Integer> map = new HashMap<>();
        for (int i = 0; i < 300_000; i++) {
            int number = random.nextInt(4) == 0 ? random.nextInt() : random.nextInt(5_000) << 8;
            if (map.containsKey(number) && random.nextInt(3) > 0) {
                table.remove(number);
                map.remove(number);
            } else {
                table.put(number, i, ~i);
                map.put(number, i);
                assertThat(table.value(number)).isEqualTo(~i);
            }
            assertThat(table.size()).isEqualTo(map.size());
            assertThat(table.node(number)).isEqualTo(map.getOrDefault(number, -1));
        }
        map.forEach((number, node) -> assertThat(table.node(number)).isEqualTo(node));
        int[] numbers = table.numbers();
        Arrays.sort(numbers);
        assertThat(numbers).isEqualTo(map.keySet().stream().mapToInt(n -> n).sorted().toArray());
    }
}
