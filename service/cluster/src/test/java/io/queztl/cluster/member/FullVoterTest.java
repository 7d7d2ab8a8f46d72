package io.queztl.cluster.member;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.queztl.base.CommandException;
import io.queztl.limits.SecondCase;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A voter's disk gets full. The others go on without it, and with room it votes again. */
@SecondCase
class FullVoterTest extends NodesFixture {
    private static final int DISK_BYTES = 8 << 20;

    /** Longer than the space that Ratis reserves for its log. */
    private static final String LARGE = "x".repeat(300 << 10);

    private final List<Path> mounts = new ArrayList<>();

    private static boolean command(String... words) throws Exception {
        return new ProcessBuilder(words).start().waitFor() == 0;
    }

    private TestNode nodeWithSmallDisk() throws Exception {
        TestNode node = node();
        String options = "mode=700,size=" + DISK_BYTES;
        assumeTrue(
                command("mount", "-t", "tmpfs", "-o", options, "tmpfs", node.folder.toString()),
                "only root can mount a tmpfs");
        mounts.add(node.folder);
        return node;
    }

    @AfterEach
    void unmount() throws Exception {
        for (TestNode node : nodes) {
            node.stop();
            node.log.removeIf(line -> line.contains("No space left on device"));
        }
        for (Path mount : mounts) {
            assertThat(command("umount", "--lazy", mount.toString())).isTrue();
        }
    }

    /** Returns the file that takes all free space. */
    private static Path fill(TestNode node) {
        Path ballast = node.folder.resolve("ballast");
        assertThatIOException().isThrownBy(() -> Files.write(ballast, new byte[DISK_BYTES]));
        return ballast;
    }

    private static void commit(TestNode node, String key) {
        await("a commit")
                .ignoreExceptionsInstanceOf(CommandException.class)
                .until(() -> node.store().commit(mark(key)).roster().tokens().containsKey(key));
    }

    private static void awaitWarning(TestNode node) {
        await("the warning")
                .until(() -> node.log.stream().anyMatch(line -> line.contains("write Raft's log")));
    }

    private TestNode threeVoters() throws Exception {
        TestNode a = nodeWithSmallDisk();
        a.service().init(a.name, a.address);
        nodeWithSmallDisk().join(a.token());
        nodeWithSmallDisk().join(a.token());
        return a;
    }

    private static byte[] storedVoters(TestNode node) throws Exception {
        try (Stream<Path> files = Files.walk(node.files().resolve("raft"))) {
            return Files.readAllBytes(
                    files.filter(file -> file.endsWith("raft-meta.conf"))
                            .findFirst()
                            .orElseThrow());
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void voterWhoseLogFails_isNotNeeded_andVotesAgainWithRoom(boolean leads) throws Exception {
        TestNode a = threeVoters();
        List<TestNode> others = new ArrayList<>(nodes);
        int leader = nodes.indexOf(leader(a));
        TestNode full = others.remove(leads ? leader : (leader + 1) % nodes.size());

        Path ballast = fill(full);
        commit(others.getFirst(), LARGE);
        awaitWarning(full);
        commit(others.getLast(), "while it is full");

        Files.delete(ballast);
        commit(full, "with room");
        await("three voters").until(() -> full.voters().size() == 3);
        others.getFirst().stop();
        commit(full, "with its vote");
        assertThat(has(full, LARGE) && has(full, "while it is full")).isTrue();
    }

    @Test
    @LongTest
    void votersThatAreAddedMeanwhile_areStoredBeforeTheNextSnapshot() throws Exception {
        TestNode a = threeVoters();
        TestNode full = nodes.getLast();
        commit(full, "before");
        Path ballast = fill(full);
        joined(a);
        joined(a);
        await("five voters").until(() -> a.voters().size() == 5);
        commit(a, "after");
        await("the full voter's log").until(() -> has(full, "after"));

        Files.delete(ballast);
        full.stop();
        a.stop();
        assertThat(storedVoters(full)).isEqualTo(storedVoters(a));
    }

    @Test
    void onlyVoterThatCannotStoreItsVote_leadsAgainWithRoom() throws Exception {
        TestNode a = nodeWithSmallDisk();
        a.service().init(a.name, a.address);
        commit(a, "before");
        a.stop();
        Path ballast = fill(a);
        a.start();
        awaitWarning(a);

        Files.delete(ballast);
        commit(a, "with room");
        assertThat(has(a, "before")).isTrue();
    }
}
