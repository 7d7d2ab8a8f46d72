package io.queztl.testkit;

import java.io.File;
import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Runs Java in the machine of {@code scripts/kvm-bed.sh}, whose CPU is emulated and which has a KVM
 * of its own.
 */
public final class KvmBed {
    /** A CPU for QEMU, which would let guests enable AVX behind KVM's back. */
    public static final String QEMU_WITHOUT_XSAVE =
            "max,+svm,+npt,-xsave,-xsaveopt,-xgetbv1,-avx,-avx2,-fma,-f16c,-vaes,-pku,-mpx";

    /** Models of Bochs, for {@link #onBochs}. */
    public static final String SKYLAKE = "corei7_skylake_x", ICE_LAKE = "corei7_icelake_u";

    private static final Path SCRIPT = Path.of("../../scripts/kvm-bed.sh").toAbsolutePath();
    private static final Path QEMU = Path.of("/usr/bin/qemu-system-x86_64");

    private final Path job;
    private final Map<String, String> environment = new HashMap<>();
    private final List<String> classPath = new ArrayList<>();

    /**
     * @param job an empty folder for what the machine gets
     */
    public KvmBed(Path job) {
        this.job = job;
    }

    /**
     * How it ended.
     *
     * @param printed on both streams
     */
    public record Result(int status, String printed) {}

    /** Whether this host can emulate it. */
    public static boolean isPossible() {
        return !isQemu() || Files.isExecutable(QEMU);
    }

    /** False if the machine is one of ours, which KVM_BED_QUEZTL runs. */
    public static boolean isQemu() {
        return System.getenv("KVM_BED_QUEZTL") == null;
    }

    /** Sets a variable of the script, such as {@code KVM_BED_CPU}. */
    public KvmBed env(String name, String value) {
        environment.put(name, value);
        return this;
    }

    /** Runs the machine on a CPU model of Bochs, which has Intel's VMX and one core. */
    public KvmBed onBochs(String model) {
        for (String tool : List.of("g++", "make", "mformat", "syslinux")) {
            Prerequisites.require(
                    Files.isExecutable(Path.of("/usr/bin", tool)), tool + " is not installed");
        }
        return env("KVM_BED_BOCHS", model);
    }

    /** Gives it the folders or archives that hold these classes, with all that is in them. */
    public KvmBed with(Class<?>... classes) throws IOException, URISyntaxException {
        for (Class<?> each : classes) {
            add(Path.of(each.getProtectionDomain().getCodeSource().getLocation().toURI()));
        }
        return this;
    }

    private void add(Path place) throws IOException {
        String name = classPath.size() + (Files.isDirectory(place) ? "" : ".jar");
        if (Files.isDirectory(place)) {
            copy(place, job.resolve(name));
        } else {
            Files.copy(place, job.resolve(name));
        }
        // Where the script puts the folder.
        classPath.add("/job/" + name);
    }

    private static void copy(Path from, Path to) throws IOException {
        try (Stream<Path> all = Files.walk(from)) {
            for (Path file : (Iterable<Path>) all::iterator) {
                if (Files.isRegularFile(file) && !file.endsWith("module-info.class")) {
                    Path target = to.resolve(from.relativize(file).toString());
                    Files.createDirectories(target.getParent());
                    Files.copy(file, target);
                }
            }
        }
    }

    /** Gives it all that this process has. */
    public KvmBed withAll() throws IOException {
        for (String each : System.getProperty("java.class.path").split(File.pathSeparator)) {
            Path place = Path.of(each);
            if (Files.exists(place)) {
                add(place);
            }
        }
        return this;
    }

    /** Runs a class; its arguments may be files in the folder. */
    public Result run(String options, Class<?> main, String... arguments)
            throws IOException, InterruptedException {
        return script(
                "exec %s %s %s %s\n"
                        .formatted(
                                java(500), options, main.getName(), String.join(" ", arguments)));
    }

    /** The words with which a script there starts Java with these classes. */
    public String java(int heapMib) {
        return "java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xmx%dm".formatted(heapMib)
                + " --enable-native-access=ALL-UNNAMED --sun-misc-unsafe-memory-access=allow -cp "
                + String.join(":", classPath);
    }

    /** Runs a script of its shell, in a copy of the folder. */
    public Result script(String text) throws IOException, InterruptedException {
        Files.writeString(job.resolve("job.sh"), text);
        Path output = job.resolveSibling(job.getFileName() + ".log");
        ProcessBuilder builder = new ProcessBuilder(SCRIPT.toString(), job.toString());
        builder.environment().putAll(environment);
        int status =
                builder.redirectErrorStream(true).redirectOutput(output.toFile()).start().waitFor();
        String printed = new String(Files.readAllBytes(output), StandardCharsets.UTF_8);
        Files.delete(output);
        return new Result(status, printed);
    }
}
