package io.queztl.e2e.library;

import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Tool;
import io.queztl.linux.Sha256;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * What {@code ./dev release} has built from the checkout's last commit.
 *
 * @param files the folder of the artifacts
 */
record Release(Path files, String version) {
    /** Builds some parts in a new clone in {@code folder}; no part means all. */
    static Release build(Path folder, Map<String, String> settings, String... parts)
            throws IOException, InterruptedException {
        Path clone = folder.resolve("clone");
        Tool.run("git", "clone", "-q", "--depth=1", "file://" + Launcher.ROOT, clone.toString());
        List<String> command = new ArrayList<>(List.of(clone + "/dev", "release"));
        command.addAll(List.of(parts));
        ProcessBuilder builder = new ProcessBuilder(command);
        builder.environment().putAll(settings);
        Tool.run(builder);
        String version = Tool.run(clone + "/scripts/version.sh", "--release").strip();
        return new Release(clone.resolve("target/release"), version);
    }

    /** Returns the Maven repository. */
    Path maven() {
        return files.resolve("maven");
    }

    /** Returns the file of an artifact in the Maven repository, such as its "-sources.jar". */
    Path artifact(String id, String suffix) {
        return maven().resolve(
                        "io/queztl/%s/%s/%s-%s%s".formatted(id, version, id, version, suffix));
    }

    /** Returns the hash of each jar in the Maven repository, by its name. */
    Map<String, String> jars() throws IOException {
        Map<String, String> hashes = new TreeMap<>();
        try (Stream<Path> all = Files.walk(maven())) {
            for (Path jar : all.filter(file -> file.toString().endsWith(".jar")).toList()) {
                hashes.put(String.valueOf(jar.getFileName()), Sha256.hex(Files.readAllBytes(jar)));
            }
        }
        return hashes;
    }
}
