package io.queztl.vmm.builder;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HostMemoryTest {
    private static final long GIB = 1L << 30;

    @TempDir private Path root = Path.of("");

    private void file(String name, String text) throws Exception {
        Path file = root.resolve(name);
        Files.createDirectories(file.getParent());
        Files.writeString(file, text);
    }

    @BeforeEach
    void host() throws Exception {
        file("proc/meminfo", "MemTotal:       16777216 kB\nMemFree:        1 kB\n");
    }

    @Test
    void withoutGroups_isTheHosts() throws Exception {
        assertThat(HostMemory.available(root)).isEqualTo(new HostMemory(16 * GIB, false));
        file("proc/self/cgroup", "0::/\n");
        file("sys/fs/cgroup/memory.max", "max\n");
        assertThat(HostMemory.available(root)).isEqualTo(new HostMemory(16 * GIB, false));
    }

    @Test
    void version2_theSmallestLimitUpwardsCounts() throws Exception {
        file("proc/self/cgroup", "0::/user.slice/shell.scope\n");
        file("sys/fs/cgroup/user.slice/memory.max", GIB + "\n");
        file("sys/fs/cgroup/user.slice/shell.scope/memory.max", 2 * GIB + "\n");
        assertThat(HostMemory.available(root)).isEqualTo(new HostMemory(GIB, true));
        // As a namespace says that whose process came from outside.
        file("proc/self/cgroup", "0::/../other\n");
        file("sys/fs/cgroup/memory.max", 3 * GIB + "\n");
        assertThat(HostMemory.available(root)).isEqualTo(new HostMemory(3 * GIB, true));
    }

    @Test
    void version1_inAContainerThatSeesItsGroupAtTheTop() throws Exception {
        file("proc/self/cgroup", "5:cpu,cpuacct:/docker/ab\n4:memory:/docker/ab\n0::/\n");
        file("sys/fs/cgroup/memory/memory.limit_in_bytes", 3 * GIB + "\n");
        assertThat(HostMemory.available(root)).isEqualTo(new HostMemory(3 * GIB, true));
        // What the kernel says where there is no limit.
        file("sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
        assertThat(HostMemory.available(root).limited()).isFalse();
    }

    @Test
    void guestThatFillsTheLimit_isWarnedOf() {
        HostMemory container = new HostMemory(GIB, true);
        assertThat(container.trouble(GIB / 2)).isEmpty();
        assertThat(container.trouble(900 << 20)).startsWith("a guest of 900M").contains("1024M");
        assertThat(new HostMemory(GIB, false).trouble(GIB)).isEmpty();
    }
}
