package io.queztl.base.files;

import io.queztl.base.CommandException;
import io.queztl.linux.BootClock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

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
        List<String> lines = sinceBoot(home);
        return !lines.isEmpty() && lines.subList(1, 3).equals(List.of("UNUSABLE", "true"));
    }

    /** Whether KVM has been tested since the host's boot. */
    public static boolean exists(Home home) {
        return !sinceBoot(home).isEmpty();
    }

    /**
     * Returns the sentence on why VMs avoid KVM by default; null unless a test has found a reason.
     */
    public static @Nullable String trouble(Home home) {
        List<String> lines = sinceBoot(home);
        return lines.isEmpty() || lines.get(1).equals("RELIABLE") ? null : lines.get(3);
    }

    private static List<String> sinceBoot(Home home) {
        try {
            List<String> lines = Files.readAllLines(file(home));
            return lines.size() == 4 && lines.getFirst().startsWith(BootClock.bootId())
                    ? lines
                    : List.of();
        } catch (IOException | CommandException e) {
            return List.of();
        }
    }
}
