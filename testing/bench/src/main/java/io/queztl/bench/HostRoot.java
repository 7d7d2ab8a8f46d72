package io.queztl.bench;

import io.queztl.base.files.FileTrees;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/**
 * Runs a guest's files on the host itself, in namespaces of their own and without privileges: with
 * an empty {@code /tmp}, and a loopback interface that nothing else uses.
 */
final class HostRoot {
    private static final Pattern ALLOWED = Pattern.compile("Cpus_allowed_list:\\s*(\\S+)");

    private HostRoot() {}

    /**
     * Returns the command line that runs a command there.
     *
     * @param tree the root folder
     * @param scripts the folder that becomes {@code /bench}
     * @param user the command's user ID
     * @param cpus how many of the host's CPUs the command may use
     */
    static List<String> command(Path tree, Path scripts, int user, int cpus, String... command)
            throws IOException {
        String enter = new String(GuestImage.resource("large", "enter"), StandardCharsets.UTF_8);
        String status = Files.readString(Path.of("/proc/self/status"));
        List<String> line = new ArrayList<>(List.of("taskset", "-c", lastCpus(status, cpus)));
        line.addAll(List.of("unshare", "--map-root-user", "--mount", "--net", "--pid"));
        line.addAll(List.of("--kill-child", "sh", "-c", enter, "enter"));
        line.addAll(List.of(tree.toString(), scripts.toString(), Integer.toString(user)));
        line.addAll(List.of(command));
        return line;
    }

    /**
     * Unpacks the initramfs of small programs into a temporary folder, and runs its init on one
     * CPU.
     */
    static void runSuite(
            Path initrd, long limitSeconds, Measurements measurements, Consumer<String> echo)
            throws IOException, InterruptedException {
        Path tree = Files.createDirectory(initrd.resolveSibling("host"));
        try {
            Tool.run(
                    List.of(
                            "cpio",
                            "-id",
                            "-F",
                            initrd.toString(),
                            "-D",
                            tree.toString(),
                            "-f",
                            "dev/console"));
            List<String> command = command(tree, tree.resolve("bench"), 0, 1, "/init", "host");
            new MeasuredProcess(Platform.HOST.label(), command, limitSeconds)
                    .run(null, measurements, p -> {}, echo);
        } finally {
            FileTrees.deleteQuietly(tree);
        }
    }

    /**
     * Picks CPUs that a process with this {@code /proc/PID/status} may use, as a list for taskset.
     */
    static String lastCpus(String status, int count) throws IOException {
        Matcher allowed = ALLOWED.matcher(status);
        if (!allowed.find()) {
            throw new IOException("/proc/self/status does not list the allowed CPUs");
        }
        List<String> all = new ArrayList<>();
        for (String range : allowed.group(1).split(",")) {
            String[] ends = range.split("-");
            IntStream.rangeClosed(
                            Integer.parseInt(ends[0]), Integer.parseInt(ends[ends.length - 1]))
                    .forEach(cpu -> all.add(Integer.toString(cpu)));
        }
        return String.join(",", all.subList(Math.max(0, all.size() - count), all.size()));
    }
}
