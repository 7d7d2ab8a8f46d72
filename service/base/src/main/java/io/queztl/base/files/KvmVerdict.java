package io.queztl.base.files;

import io.queztl.base.CommandException;
import io.queztl.linux.BootClock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** The file in which runners cache the result of KVM's self-test, for processes that run no VM. */
public final class KvmVerdict {
    private KvmVerdict() {}

    /**
     * Its lines are a key that starts with the host's boot id, the fitness, whether that lasts, and
     * an explanation.
     */
    public static Path file(Home home) {
        return CacheFolder.of(home).folder("").resolve("kvm");
    }

    /** Whether a test since the host's boot has found that KVM runs no kernel. */
    public static boolean isUnusable(Home home) {
        try {
            List<String> lines = Files.readAllLines(file(home));
            return lines.size() == 4
                    && lines.getFirst().startsWith(BootClock.bootId())
                    && lines.subList(1, 3).equals(List.of("UNUSABLE", "true"));
        } catch (IOException | CommandException e) {
            return false;
        }
    }
}
