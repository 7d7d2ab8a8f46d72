package io.queztl.store.transfer;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.Home;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.EnumSet;
import java.util.HexFormat;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Receives a folder that commit bdf240bc sent in two rounds. */
class ReleasedTransferTest {
    private static final Path RELEASE = Path.of("../../testing/e2e/fixtures/bdf240bc");

    @Test
    void folder_arrivesWhole_andHasTheSameDigest(@TempDir Path folder) throws IOException {
        Path tree = Files.createDirectory(folder.resolve("tree"));
        Set<TreeMessage.Kind> kinds = EnumSet.noneOf(TreeMessage.Kind.class);
        try (TreeReceiver receiver = TreeReceiver.ofTree(tree)) {
            for (String line : Files.readAllLines(RELEASE.resolve("transfer.hex"))) {
                byte[] message = HexFormat.of().parseHex(line);
                kinds.add(TreeMessage.decode(message).kind());
                receiver.receive(message);
            }
        }
        assertThat(kinds)
                .containsAll(EnumSet.range(TreeMessage.Kind.REMOVE, TreeMessage.Kind.STATUS));
        assertThat(tree.toFile().list()).containsExactlyInAnyOrder("a", "hard", "soft", "sparse");

        Path kept = tree.resolve("a/kept");
        assertThat(kept).hasContent("1");
        assertThat(Files.getAttribute(kept, "user:note")).isEqualTo("noted".getBytes(US_ASCII));
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(kept)))
                .isEqualTo("rwxr-x---");
        assertThat(Files.getLastModifiedTime(kept).toMillis()).isEqualTo(1_700_000_000_000L);
        assertThat(Files.isSameFile(tree.resolve("hard"), kept)).isTrue();
        assertThat(Files.readSymbolicLink(tree.resolve("soft"))).hasToString("a/kept");

        byte[] sparse = new byte[(2 << 20) + 1];
        sparse[2 << 20] = '4';
        assertThat(Files.readAllBytes(tree.resolve("sparse"))).isEqualTo(sparse);
        ContentStore store = ContentStore.of(new Home(Map.of("XDG_DATA_HOME", folder.toString())));
        assertThat(RELEASE.resolve("transfer-digest.txt"))
                .hasContent(store.identify(tree.resolve("sparse")).digest());
    }
}
