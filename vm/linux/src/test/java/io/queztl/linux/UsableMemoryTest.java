package io.queztl.linux;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class UsableMemoryTest {
    private static final long MIB = 1L << 20;

    @TempDir private Path root = Path.of("");

    private void file(String name, Object text) throws IOException {
        Path file = root.resolve(name);
        Files.createDirectories(file.getParent());
        Files.writeString(file, text + "\n");
    }

    @BeforeEach
    void host() throws IOException {
        file("proc/meminfo", "MemTotal:  16777216 kB\nMemFree:  1 kB\nMemAvailable:  4194304 kB");
    }

    @Test
    void withoutLimit_isTheHosts() {
        assertThat(UsableMemory.measure(root))
                .isEqualTo(new UsableMemory(16384 * MIB, 4096 * MIB, false));
    }

    @Test
    void version2_countsCachedFilesAsAvailable() throws IOException {
        file("proc/self/cgroup", "0::/");
        file("sys/fs/cgroup/memory.max", 1024 * MIB);
        file("sys/fs/cgroup/memory.current", 1000 * MIB);
        file(
                "sys/fs/cgroup/memory.stat",
                "shmem %d\ninactive_file %d\nactive_file %d"
                        .formatted(500 * MIB, 200 * MIB, 100 * MIB));
        assertThat(UsableMemory.measure(root))
                .isEqualTo(new UsableMemory(1024 * MIB, 324 * MIB, true));
    }

    @Test
    void version1_aFullParentLeavesNothing() throws IOException {
        file("proc/self/cgroup", "4:memory:/pod/one");
        file("sys/fs/cgroup/memory/pod/one/memory.limit_in_bytes", 1024 * MIB);
        file("sys/fs/cgroup/memory/pod/memory.limit_in_bytes", 2048 * MIB);
        file("sys/fs/cgroup/memory/pod/memory.usage_in_bytes", 2050 * MIB);
        assertThat(UsableMemory.measure(root)).isEqualTo(new UsableMemory(1024 * MIB, 0, true));
        file("sys/fs/cgroup/memory/pod/memory.stat", "total_inactive_file " + 12 * MIB);
        assertThat(UsableMemory.measure(root).availableBytes()).isEqualTo(10 * MIB);
    }

    @Test
    void limitAboveWhatTheHostHasLeft_isNotAvailable() throws IOException {
        file("proc/self/cgroup", "0::/");
        file("sys/fs/cgroup/memory.max", 8192 * MIB);
        assertThat(UsableMemory.measure(root))
                .isEqualTo(new UsableMemory(8192 * MIB, 4096 * MIB, true));
    }

    @Test
    void room_includesTheSwapThatTheGroupsAllow() throws IOException {
        file("proc/meminfo", "MemTotal: 8192 kB\nMemAvailable: 1024 kB\nSwapFree: 4096 kB");
        file("proc/self/cgroup", "0::/");
        file("sys/fs/cgroup/memory.swap.max", "max");
        assertThat(UsableMemory.roomBytes(root)).isEqualTo(5 * MIB);
        file("sys/fs/cgroup/memory.swap.max", 2 * MIB);
        file("sys/fs/cgroup/memory.swap.current", MIB);
        assertThat(UsableMemory.roomBytes(root)).isEqualTo(2 * MIB);
        file("proc/self/cgroup", "4:memory:/");
        file("sys/fs/cgroup/memory/memory.swappiness", 0);
        assertThat(UsableMemory.roomBytes(root)).isEqualTo(MIB);
    }
}
