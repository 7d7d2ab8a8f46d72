package io.queztl.e2e.snapshots;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * How often a VM of {@link MomentsTest} has been saved, killed and restored, and its last snapshot:
 * in a file, so that a later run can go on from there.
 */
final class CountedMoments {
    private final Path file;
    private int passed;
    private String snapshot = "";

    /** What is in a folder; nothing if no run has been there. */
    CountedMoments(Path folder) throws IOException {
        file = folder.resolve("moments.count");
        if (Files.exists(file)) {
            String[] words = Files.readString(file).strip().split(" ");
            passed = Integer.parseInt(words[0]);
            snapshot = words[1];
        }
    }

    /** From where the VM goes on; empty if it is still to be started. */
    String snapshot() {
        return snapshot;
    }

    /** It was saved. */
    void at(String name) throws IOException {
        snapshot = name;
        write();
    }

    /** It goes on from there, and all was as it should be. */
    void passed() throws IOException {
        passed++;
        write();
        System.out.printf("%d moments passed%n", passed);
    }

    private void write() throws IOException {
        Files.write(
                file, "%d %s%n".formatted(passed, snapshot).getBytes(StandardCharsets.US_ASCII));
    }
}
