package io.queztl.docker.stream;

import io.queztl.docker.http.DockerException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A process in a container.
 *
 * @param name of its program
 * @param stat the fields of its {@code /proc/PID/stat} from the third on; see proc_pid_stat(5)
 * @param uptime of the guest, in clock ticks
 * @param memoryKib of the guest
 */
record ContainerProcess(
        String pid,
        String user,
        String command,
        String name,
        List<String> stat,
        long uptime,
        long memoryKib) {
    /** Prints the input of {@link #parse}. A process may exit before its file is read. */
    static final String SCRIPT =
            "b=/dev/.queztl/busybox; $b ps -o pid,user,args || exit; echo; $b cat /proc/uptime /proc/meminfo /proc/[0-9]*/stat; true";

    private static final Pattern TOTALS =
            Pattern.compile("([0-9]{1,10})\\.([0-9]{2}) .*\nMemTotal: +([0-9]{1,15})");
    private static final Pattern STAT =
            Pattern.compile("(?m)^([0-9]{1,9}) \\((.{0,64})\\) ([A-Za-z](?: -?[0-9]{1,16}){21}) ");
    private static final int TICK_MILLIS = 10;
    private static final int PAGE_KIB = 4;

    /**
     * Reads the untrusted output of the script, without kernel threads and Queztl's own processes.
     */
    static List<ContainerProcess> parse(String output) throws DockerException {
        String[] parts = output.split("\n\n", 2);
        Matcher totals = TOTALS.matcher(parts[parts.length - 1]);
        if (parts.length < 2 || !totals.lookingAt()) {
            throw new DockerException(
                    DockerException.FAILED,
                    "cannot list the container's processes: its /proc is unreadable.");
        }
        Map<String, MatchResult> stats = new HashMap<>();
        STAT.matcher(parts[1]).results().forEach(each -> stats.put(each.group(1), each));
        List<ContainerProcess> all = new ArrayList<>();
        for (String line : parts[0].lines().toList()) {
            String[] words = line.strip().split(" +", 3);
            if (words.length == 3
                    && !words[2].contains("/dev/.queztl/")
                    && stats.remove(words[0]) instanceof MatchResult stat) {
                all.add(
                        new ContainerProcess(
                                words[0],
                                words[1],
                                words[2],
                                stat.group(2),
                                List.of(stat.group(3).split(" ")),
                                Long.parseLong(totals.group(1) + totals.group(2)),
                                Long.parseLong(totals.group(3))));
            }
        }
        // Guests from older snapshots, and those of some kernels, have no PID namespace.
        if (all.stream().anyMatch(each -> each.command.equals("[kthreadd]"))) {
            all.removeIf(each -> each.pid.matches("[12]") || each.parent() == 2);
        }
        return all;
    }

    private long field(int number) {
        return Long.parseLong(stat.get(number - 3));
    }

    String state() {
        return stat.getFirst();
    }

    long parent() {
        return field(4);
    }

    String terminal() {
        long minor = field(7) & 0xff;
        return switch ((int) field(7) >> 8 & 0xfff) {
            case 4 -> minor < 64 ? "tty" + minor : "ttyS" + (minor - 64);
            case 136 -> "pts/" + minor;
            case 229 -> "hvc" + minor;
            default -> "?";
        };
    }

    Duration cpuTime() {
        return Duration.ofMillis((field(14) + field(15)) * TICK_MILLIS);
    }

    Duration age() {
        return Duration.ofMillis(Math.max(1, uptime - field(22)) * TICK_MILLIS);
    }

    double cpuPercent() {
        return 100.0 * cpuTime().toMillis() / age().toMillis();
    }

    long virtualKib() {
        return field(23) >> 10;
    }

    long residentKib() {
        return field(24) * PAGE_KIB;
    }

    double memoryPercent() {
        return 100.0 * residentKib() / Math.max(1, memoryKib);
    }
}
