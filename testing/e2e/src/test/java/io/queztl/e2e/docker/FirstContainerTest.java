package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.SharedCache;
import io.queztl.e2e.support.SharedImage;
import io.queztl.e2e.support.Tool;
import io.queztl.e2e.support.WhenChanged;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** An engine with an empty cache boots the guest of its first container during the pull. */
@Timeout(900)
@WhenChanged({"docker.image", "runner", "runner.start"})
class FirstContainerTest extends OwnFoldersFixture {
    @Test
    void pull_cachesTheGuest_thatContainersWithAnyMountsUse() throws Exception {

        Path cache = folder.resolve("cache");
        SharedCache.folder("debian", cache);
        ProcessBuilder engine = own.builder("docker");
        engine.environment().put("XDG_CACHE_HOME", cache.toString());
        String host = Tool.result(engine).out().strip();
        assertThat(host).startsWith("unix://" + folder);
        String image = SharedImage.name();

        Tool.run(DockerFixture.client(host, folder, "pull", "-q", image));
        await("a cached guest").until(() -> bareGuests(cache).size() == 1);
        List<String> booted = bareGuests(cache);

        String script =
                "echo kept >/data/f; cat /data/f /sys/devices/system/cpu/cpuidle/current_driver";
        assertThat(
                        Tool.run(
                                DockerFixture.client(
                                        host, folder, "run", "--rm", "-v", "/data", image, "sh",
                                        "-c", script)))
                .isEqualToIgnoringWhitespace("kept haltpoll");
        assertThat(bareGuests(cache))
                .as("neither replaced nor joined by another")
                .isEqualTo(booted);

        assertDiskVolumesShareAGuest(host, image);
    }

    /** A device's node has the time at which the guest has found it. */
    private void assertDiskVolumesShareAGuest(String host, String image) throws Exception {
        String script = "stat -c %z /dev/vdb; ls /db; touch /db/$0";
        List<List<String>> seen = new ArrayList<>();
        for (String volume : List.of("one", "two", "one")) {
            ProcessBuilder client =
                    DockerFixture.client(
                            host,
                            folder,
                            "run",
                            "--rm",
                            "--label=io.queztl.volumes=disk",
                            "-v",
                            volume + ":/db",
                            image,
                            "sh",
                            "-c",
                            script,
                            "in-" + volume);
            seen.add(Tool.run(client).lines().toList());
        }
        String probed = seen.getFirst().getFirst();
        assertThat(seen)
                .containsExactly(List.of(probed), List.of(probed), List.of(probed, "in-one"));
    }

    /** Returns the name and time of each cached guest that has seen no device. */
    private static List<String> bareGuests(Path cache) throws Exception {
        String list =
                "grep -ls '^Image with .any devices' \"$0\"/queztl/warm/[0-9a-f]*/made-of | xargs -r stat -c '%n %i %w'";
        return Tool.run("sh", "-c", list, cache.toString()).lines().toList();
    }
}
