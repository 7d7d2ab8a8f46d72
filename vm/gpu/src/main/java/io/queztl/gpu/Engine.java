package io.queztl.gpu;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** What runs kernels, fastest first. */
public enum Engine {
    /** Machine code for 16 work-items at a time. */
    AVX512(16, "avx2", "fma", "avx512f", "avx512dq", "avx512bw", "avx512vl"),
    /** Machine code for 8 work-items at a time. */
    AVX2(8, "avx2", "fma"),
    /** Java code for one work-item at a time, on any host. */
    INTERPRETER(1);

    private static final List<String> HOST_FLAGS = hostFlags();

    private final int lanes;
    private final List<String> flags;

    Engine(int lanes, String... flags) {
        this.lanes = lanes;
        this.flags = List.of(flags);
    }

    /** The fastest engine that this host can run. */
    public static Engine best() {
        return Stream.of(values()).filter(Engine::available).findFirst().orElseThrow();
    }

    /** Whether this host can run the engine. */
    public boolean available() {
        return HOST_FLAGS.containsAll(flags);
    }

    /** How many work-items run at a time. Local sizes that are multiples of it are fastest. */
    public int lanes() {
        return lanes;
    }

    private static List<String> hostFlags() {
        if (!System.getProperty("os.arch", "").equals("amd64")) {
            return List.of();
        }
        try (Stream<String> lines = Files.lines(Path.of("/proc/cpuinfo"))) {
            String flags = lines.filter(line -> line.startsWith("flags")).findFirst().orElse("");
            return List.of(flags.split("\\s+"));
        } catch (IOException e) {
            return List.of();
        }
    }
}
