package io.queztl.linux;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.SynchronousQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** In a JVM of its own, whose forks become children of this one. */
class ProcessForkTest {
    private static final int FORKS = 25, STATUS = 7;

    /** Forks while other threads allocate, wait for each other, start and end. */
    public static void main(String... arguments) throws Exception {
        Path folder = Path.of(arguments[0]);
        ProcessFork forks = new ProcessFork();
        DescriptorSocket socket = DescriptorSocket.listen(folder.resolve("socket"), 1);
        assertRefusesToShare(forks, socket, folder);
        try (ServerSocketChannel listener = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
            // The JDK keeps a socket of its own from now on, which forks may share.
            listener.bind(UnixDomainSocketAddress.of(folder.resolve("other")));
            assertThrows(IOException.class, () -> forks.fork(socket));
        }

        SynchronousQueue<byte[]> relay = new SynchronousQueue<>();
        repeat(() -> relay.put(new byte[1 << 16]));
        repeat(relay::take);
        repeat(() -> Thread.ofPlatform().start(Thread::yield).join());
        try (InputStream file = new FileInputStream(folder.resolve("text").toFile())) {
            assertThat(file.read()).isEqualTo('a');
            for (int i = 0; i < FORKS; i++) {
                UUID _ = UUID.randomUUID(); // fills the JDK's buffer
                if (forks.fork(socket) == 0) {
                    UUID random = UUID.randomUUID();
                    assertThat(file.read()).isEqualTo('b');
                    assertThat(relay.take()).hasSize(1 << 16);
                    System.gc();
                    System.out.println(OwnProcess.pid() + " " + random + " " + mainThreadName());
                    System.exit(STATUS);
                }
            }
            assertThat(file.read()).isEqualTo('b');
        }
    }

    private static String mainThreadName() throws IOException {
        return Files.readString(Path.of("/proc/self/comm")).strip();
    }

    private static void assertRefusesToShare(
            ProcessFork forks, DescriptorSocket socket, Path folder) throws IOException {
        try (FileOutputStream _ = new FileOutputStream(folder.resolve("written").toFile())) {
            assertThrows(IOException.class, () -> forks.fork(socket));
        }
        try (Arena arena = Arena.ofConfined()) {
            try (Memfd file = Memfd.create("shared-by-test", 4096)) {
                MemorySegment _ = Mmap.shared(file, 4096, 4096, arena);
            }
            assertThat(assertThrows(IOException.class, () -> forks.fork(socket)))
                    .hasMessageContaining("shared-by-test");
        }
    }

    private interface Step {
        void run() throws InterruptedException;
    }

    private static void repeat(Step step) {
        Thread.ofPlatform()
                .daemon()
                .start(() -> {
                    try {
                        while (true) {
                            step.run();
                            Thread.sleep(0, 200_000);
                        }
                    } catch (InterruptedException e) {
                        Thread.currentThread().interrupt();
                    }
                });
    }

    @Test
    void forks_haveAllThreads_andTheirOwnIdFilePositionsAndRandomNumbers(@TempDir Path folder)
            throws Exception {
        assumeTrue("amd64".equals(System.getProperty("os.arch")), "only x86-64 has forks");
        Files.writeString(folder.resolve("text"), "abc");
        // The JDK closes a pipe when its own child ends, and a file has no end to wait for.
        Process reader = new ProcessBuilder("cat").start();
        Process original =
                new ProcessBuilder(
                                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                                "-XX:+UseSerialGC",
                                "-Xmx64m",
                                "-XX:+PerfDisableSharedMem",
                                "--enable-native-access=ALL-UNNAMED",
                                "-cp",
                                SystemCallFilterTest.classPath(),
                                ProcessForkTest.class.getName(),
                                folder.toString())
                        .redirectErrorStream(true)
                        .redirectOutput(Path.of("/proc/" + reader.pid() + "/fd/0").toFile())
                        .start();
        reader.getOutputStream().close();
        String printed = new String(reader.getInputStream().readAllBytes(), StandardCharsets.UTF_8);

        assertThat(original.waitFor()).as(printed).isZero();
        List<String> lines = printed.lines().toList();
        assertThat(lines).hasSize(FORKS).allMatch(line -> line.matches("\\d+ \\S+ java"));
        List<String> numbers = new ArrayList<>();
        for (String line : lines) {
            String[] words = line.split(" ", -1);
            assertThat(ChildProcesses.awaitStatus(Integer.parseInt(words[0]))).isEqualTo(STATUS);
            numbers.add(words[1]);
        }
        assertThat(numbers).doesNotHaveDuplicates();
    }
}
