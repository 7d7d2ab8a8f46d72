package io.queztl.e2e.support;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.emulator.ExecutionMode;
import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.guests.stock.StockGuest;
import io.queztl.limits.Evidence;
import io.queztl.testkit.Prerequisites;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Runs the {@code queztl} command as users do, through its launcher. */
public final class Queztl {
    /** What a run left. */
    public record Result(int status, String out, String err) {
        /** Adds it to the test's evidence; the output of a foreground run is its console. */
        public void note(List<String> command) {
            Evidence.note(
                    "$ %s\n%s%s[exit status %d]"
                            .formatted(String.join(" ", command), out, err, status));
        }
    }

    static {
        // Here and not in a test, which may say what it expects on standard error, or have no
        // network.
        StockGuest.obtain(CacheFolder.of(new Home(System.getenv())), System.err::println);
    }

    public static final Launcher LAUNCHER = Launcher.ofCheckout();

    private Queztl() {}

    /** Runs it with nothing on standard input. */
    public static Result run(String... arguments) {
        return run(InputStream.nullInputStream(), arguments);
    }

    public static Result run(InputStream in, String... arguments) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        int status = run(in, out, err, arguments);
        Result result =
                new Result(
                        status,
                        out.toString(StandardCharsets.UTF_8),
                        err.toString(StandardCharsets.UTF_8));
        result.note(command(arguments));
        return result;
    }

    /** Runs it with pipes from and to these streams; an interrupt ends the process. */
    public static int run(InputStream in, OutputStream out, OutputStream err, String... arguments) {
        Process process;
        try {
            process = new ProcessBuilder(command(arguments)).start();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        copy(in, process.getOutputStream());
        Thread output = copy(process.getInputStream(), out);
        Thread errors = copy(process.getErrorStream(), err);
        try {
            output.join();
            errors.join();
            return process.waitFor();
        } catch (InterruptedException e) {
            process.destroy();
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted: queztl " + List.of(arguments), e);
        }
    }

    private static Thread copy(InputStream from, OutputStream to) {
        return Thread.ofPlatform()
                .daemon()
                .start(() -> {
                    byte[] buffer = new byte[1 << 16];
                    try (from;
                            to) {
                        for (int n = from.read(buffer); n >= 0; n = from.read(buffer)) {
                            to.write(buffer, 0, n);
                            to.flush();
                        }
                    } catch (IOException e) {
                        // The process has ended without reading all of its input.
                    }
                });
    }

    /** Has {@code queztl run} refuse its arguments; the one sentence that it says. */
    public static String refused(int status, String... arguments) {
        List<String> line = new ArrayList<>(List.of("run"));
        line.addAll(List.of(arguments));
        Result result = run(line.toArray(String[]::new));
        assertThat(result.err()).startsWith("queztl: ").hasLineCount(1);
        assertThat(result.status()).as(result.err()).isEqualTo(status);
        return result.err();
    }

    /** The command line that runs it in a CPU mode. */
    public static List<String> command(ExecutionMode mode, String... arguments) {
        List<String> options = cpuOptions();
        options.removeIf(option -> option.startsWith("-D" + ExecutionMode.PROPERTY + "="));
        options.add("-D" + ExecutionMode.PROPERTY + "=" + mode);
        return LAUNCHER.command(options, arguments);
    }

    /** The command line that runs it, in the CPU mode of this JVM. */
    public static List<String> command(String... arguments) {
        return LAUNCHER.command(cpuOptions(), arguments);
    }

    /** The command line of a JVM like this one, for tests that run a class of their own. */
    public static List<String> java(Class<?> main, String... arguments) {
        List<String> line =
                new ArrayList<>(
                        List.of(
                                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                                "-XX:+UseSerialGC",
                                "--sun-misc-unsafe-memory-access=allow",
                                "--enable-native-access=ALL-UNNAMED"));
        ManagementFactory.getRuntimeMXBean().getInputArguments().stream()
                .filter(a -> a.startsWith("-XX:") || a.startsWith("-Xbootclasspath/a:"))
                .forEach(line::add);
        line.addAll(cpuOptions());
        line.addAll(List.of("-cp", System.getProperty("java.class.path"), main.getName()));
        line.addAll(List.of(arguments));
        return line;
    }

    /**
     * The command line of a run whose guest hands all user code to native mode; the host must allow
     * that.
     */
    public static List<String> nativeCommand(String... arguments) {
        requireNativeMode();
        return LAUNCHER.command(List.of("-Dqueztl.cpu.native=always"), arguments);
    }

    public static void requireNativeMode() {
        String problem = SoftwareAccelerator.nativeModeProblem();
        Prerequisites.require(problem == null, "this host does not allow native mode: " + problem);
    }

    private static List<String> cpuOptions() {
        List<String> options = new ArrayList<>();
        System.getProperties().stringPropertyNames().stream()
                .filter(name -> name.startsWith("queztl.cpu."))
                .forEach(name -> options.add("-D" + name + "=" + System.getProperty(name)));
        return options;
    }
}
