package io.queztl.linux;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.File;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URL;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** In a process of its own, which never gets rid of the filter. */
class SystemCallFilterTest {
    private static final int NO_FILTER = 10;

    private static String status(Path thread) {
        try {
            return Files.readString(thread.resolve("status"));
        } catch (IOException e) {
            return "Seccomp:\t2 NoNewPrivs:\t1"; // it has ended meanwhile
        }
    }

    /** What the process does: ends with status 0 if all is as it should be. */
    public static void main(String... arguments) throws Exception {
        Thread before = Thread.ofPlatform().daemon().start(() -> sleep());
        if (!SystemCallFilter.begin()) {
            System.exit(NO_FILTER);
        }
        assertThat(before.isAlive()).isTrue();
        try (Stream<Path> threads = Files.list(Path.of("/proc/self/task"))) {
            assertThat(threads.map(SystemCallFilterTest::status))
                    .allMatch(s -> s.contains("Seccomp:\t2") && s.contains("NoNewPrivs:\t1"));
        }
        // What a VM's process does.
        Thread after = Thread.ofPlatform().start(System::gc);
        after.join();
        Path file = Files.createTempFile("queztl", ".txt");
        Files.writeString(file, "text");
        assertThat(Files.readString(file)).isEqualTo("text");
        Files.delete(file);
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
                Socket client = new Socket(server.getInetAddress(), server.getLocalPort())) {
            assertThat(client.isConnected()).isTrue();
        }
        // What it does not.
        assertThrows(IOException.class, () -> new ProcessBuilder("/bin/true").start());
        LibcFunction call = LibcFunction.variadic("syscall");
        int unshare = 272;
        int newUserNamespace = 0x1000_0000;
        int inputOutputRing = 425;
        assertThat(call.once(unshare, newUserNamespace)).isEqualTo(-1);
        assertThat(call.once(56, newUserNamespace)).as("clone").isEqualTo(-1);
        assertThat(call.once(inputOutputRing, 1, 0)).isEqualTo(-38);
        System.exit(0);
    }

    private static void sleep() {
        try {
            Thread.sleep(60_000);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** What this JVM has on its paths; tests of a module are a patch of it, and on neither. */
    static String classPath() throws Exception {
        URL own = SystemCallFilterTest.class.getResource("SystemCallFilterTest.class");
        Path tests = Path.of(own.toURI()).resolve("../../../..").normalize();
        return String.join(
                File.pathSeparator,
                tests.toString(),
                System.getProperty("jdk.module.path", ""),
                System.getProperty("java.class.path"));
    }

    @Test
    void processWithFilter_canDoWhatAVmNeeds_andNoMore() throws Exception {
        Path java = Path.of(System.getProperty("java.home"), "bin", "java");
        Process process =
                new ProcessBuilder(
                                List.of(
                                        java.toString(),
                                        "-XX:+UseSerialGC",
                                        "-XX:TieredStopAtLevel=1",
                                        "--enable-native-access=ALL-UNNAMED",
                                        "-cp",
                                        classPath(),
                                        SystemCallFilterTest.class.getName()))
                        .redirectErrorStream(true)
                        .start();
        String printed =
                new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        int status = process.waitFor();
        assumeTrue(status != NO_FILTER, "this host has no such filters");
        assertThat(status).as(printed).isZero();
    }
}
