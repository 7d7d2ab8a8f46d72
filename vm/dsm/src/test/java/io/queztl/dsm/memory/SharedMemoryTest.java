package io.queztl.dsm.memory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.dsm.transport.Loopback;
import io.queztl.dsm.transport.Mesh;
import io.queztl.linux.HostFile;
import io.queztl.linux.SparseCopy;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.node.PageAccess;
import io.queztl.machine.node.TlbOwner;
import io.queztl.testkit.random.Seeds;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Threads that behave as vCPUs do, on nodes in one process whose frames are delayed at random. */
@Timeout(300)
class SharedMemoryTest {
    private static final long SHARE = 64 << 20;

    private final List<GuestMemory> rams = new ArrayList<>();
    private final List<SharedMemory> nodes = new ArrayList<>();

    private @Nullable Loopback network;

    /** Accesses pages through a TLB, without asking again until it must drop them. */
    private static final class FakeVcpu implements TlbOwner {
        private final MemorySegment ram;
        private final PageAccess pages;
        private final Map<Long, Boolean> writable = new HashMap<>();
        private volatile boolean attention;

        FakeVcpu(GuestMemory memory, SharedMemory node) {
            ram = memory.ram();
            pages = node.attach(this);
        }

        private long need(long offset, boolean write) {
            if (attention) {
                attention = false;
                pages.poll();
            }
            long page = offset & -Page.BYTES;
            Boolean cached = writable.get(page);
            if (cached == null || write && !cached) {
                while (!pages.take(page, write, page)) {
                    pages.suspend();
                    pages.await(page, write, page, 0);
                    pages.resume();
                }
                writable.put(page, write);
            }
            return offset;
        }

        long load(long offset) {
            return (long) ValueLayout.JAVA_LONG.varHandle().getVolatile(ram, need(offset, false));
        }

        long add(long offset, long value) {
            return (long)
                    ValueLayout.JAVA_LONG.varHandle().getAndAdd(ram, need(offset, true), value);
        }

        @Override
        public void attend() {
            attention = true;
        }

        @Override
        public void drop(long page, long linear, boolean writesOnly) {
            writable.computeIfPresent(page, (_, _) -> writesOnly ? Boolean.FALSE : null);
        }

        @Override
        public void dropAll() {
            writable.clear();
        }
    }

    private void start(int count, long jitterNanos) throws IOException {
        network = new Loopback(count);
        for (Mesh mesh : network.meshes) {
            rams.add(new GuestMemory(count * SHARE));
            nodes.add(new SharedMemory(rams.getLast(), mesh));

            rams.getLast().distribute(nodes.getLast());
            mesh.jitter(jitterNanos);
        }
        network.meshes.forEach(Mesh::start);
    }

    @AfterEach
    void stop() {
        if (network != null) {
            network.close();
        }
        rams.forEach(GuestMemory::close);
    }

    private Callable<Void> on(int node, Consumer<FakeVcpu> program) {
        FakeVcpu vcpu = new FakeVcpu(rams.get(node), nodes.get(node));
        return () -> {
            vcpu.pages.resume();
            try {
                program.accept(vcpu);
                return null;
            } finally {
                vcpu.pages.suspend();
            }
        };
    }

    private static void runAll(List<Callable<Void>> programs) throws Exception {
        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            for (Future<Void> each : threads.invokeAll(programs)) {
                each.get();
            }
        }
    }

    @Test
    void vcpusAndADevice_loseNoUpdate_andSeeWritesInOrder() throws Exception {
        start(4, 100_000);
        int rounds = Seeds.all() ? 20_000 : 150;
        long first = 0;
        long second = 2 * SHARE;
        List<Callable<Void>> programs = new ArrayList<>();
        for (int i = 0; i < 8; i++) {
            programs.add(
                    on(
                            i / 2,
                            vcpu -> {
                                for (int round = 0; round < rounds; round++) {
                                    vcpu.add(first, 1);
                                    vcpu.add(second, 1);
                                    long later = vcpu.load(second);
                                    assertThat(vcpu.load(first)).isGreaterThanOrEqualTo(later);
                                    vcpu.pages.suspend();
                                    Thread.yield();
                                    vcpu.pages.resume();
                                }
                            }));
        }
        programs.add(() -> {
            for (int round = 0; round < rounds; round++) {
                rams.get(0).write64(second + 8, rams.get(0).read64(second + 8) + 1);
            }
            return null;
        });
        runAll(programs);
        for (GuestMemory ram : rams) {
            assertThat(List.of(ram.read64(first), ram.read64(second), ram.read64(second + 8)))
                    .containsExactly(8L * rounds, 8L * rounds, (long) rounds);
        }
    }

    @Test
    void nodeThatFillsAllRam_keepsWithinItsLimit() throws Exception {
        start(4, 0);
        long bytes = 4 * SHARE;
        runAll(
                List.of(
                        on(
                                1,
                                vcpu -> {
                                    for (long at = 0; at < bytes; at += Page.BYTES) {
                                        vcpu.add(at, at + 1);
                                    }
                                    for (long at = 0; at < bytes; at += 37 * Page.BYTES) {
                                        assertThat(vcpu.load(at)).isEqualTo(at + 1);
                                    }
                                })));
        long[] used = {0};
        try (HostFile file = Objects.requireNonNull(rams.get(1).file()).open()) {
            SparseCopy.read(file, 0, bytes, (_, pages) -> used[0] += pages.byteSize());
        }
        assertThat(used[0]).isBetween(SHARE, SHARE + SharedMemory.foreignLimit(SHARE) + (8 << 20));
        assertThat(nodes.get(1).activity(1).writeFaults())
                .as("first touches come by the chunk")
                .isLessThan(bytes / Page.BYTES / 10);
    }

    @Test
    void formerReaders_getTheNewContentWithoutAsking() throws Exception {
        start(3, 0);
        for (long value = 0; value < 20; value++) {
            rams.get(0).write64(0, value);
            long expected = value;
            for (int node = 1; node <= 2; node++) {
                runAll(List.of(on(node, vcpu -> assertThat(vcpu.load(0)).isEqualTo(expected))));
            }
        }
        assertThat(nodes.get(2).activity(1).pushes()).isGreaterThan(15);
    }

    @Test
    void lostNode_wakesTheWaiters() throws Exception {
        start(2, 0);
        Objects.requireNonNull(network).meshes.get(1).close();
        assertThatThrownBy(() -> rams.get(0).read64(SHARE)).hasMessage("the VM has ended");
    }
}
