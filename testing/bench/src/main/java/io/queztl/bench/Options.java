package io.queztl.bench;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.regex.PatternSyntaxException;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The options of {@code ./dev bench}.
 *
 * @param only runs only the items that contain a match
 * @param repeats measured runs of an item, and starts of a boot
 * @param quick a quarter of the work and short warm-ups: an estimate, not a result
 * @param queztl measure Queztl
 * @param peer measure QEMU
 * @param gvisor measure gVisor, with the large programs
 * @param small run the small programs, or what replaces them, such as {@code io}
 * @param large run the large programs
 * @param json where to write all figures; null for nowhere
 * @param io measure disks and networks instead of programs
 * @param rbd measure a disk in Ceph, as the only part of {@code io}
 * @param restore measure how quickly saved guests are restored instead
 * @param exits measure what exits from KVM cost instead
 * @param migrate measure live migrations instead
 * @param gpu measure the GPU's simulator instead
 * @param dsm measure page faults between nodes instead
 * @param jobs measure whole jobs through the docker client instead
 * @param cold which of those to measure on a new installation, too
 * @param against another checkout of Queztl that runs the warm jobs, too; null for none
 * @param soakMinutes how long to repeat the suite under Queztl; 0 to compare instead
 * @param verbose print what the guests print
 */
record Options(
        Pattern only,
        int repeats,
        boolean quick,
        boolean queztl,
        boolean peer,
        boolean gvisor,
        boolean small,
        boolean large,
        @Nullable Path json,
        boolean io,
        boolean rbd,
        boolean restore,
        boolean exits,
        boolean migrate,
        boolean gpu,
        boolean dsm,
        boolean jobs,
        Pattern cold,
        @Nullable Path against,
        int soakMinutes,
        boolean verbose) {
    static final String USAGE =
            """
            usage: ./dev bench [OPTIONS]

            Runs the same kernel and programs under Queztl and under QEMU's TCG in turn and prints how
            many times faster Queztl is. Large programs also run on the host and under gVisor.

              --jobs            whole jobs through the docker client, from the command to its end,
                                beside podman and gVisor; warm, and on a new installation
              --warm-jobs       only the warm ones, which takes a fraction of the time
              --cold-only REGEX on a new installation, only the jobs whose names it matches
              --against FOLDER  run the warm jobs under another checkout of Queztl, too
              --large           only the large programs: compilers, runtimes and servers, each once
                                from a cold start
              --small           only the small programs, which are warmed up, and the boots
              --io              disks (fio on raw and qcow2 images) and networks (iperf3 through the
                                monitor's own network and TAP)
              --rbd             fio on an image in a Ceph of its own, beside QEMU's rbd driver
              --restore         how soon saved guests of 256 MiB and 1 GiB go on
              --exits           what it costs that a guest under KVM reaches a device, beside a C program
              --migrate         live migrations of idle and busy guests of 512 MiB and 4 GiB
              --gpu             OpenCL kernels on the GPU's simulator, beside PoCL on the host and,
                                unless --quick, in a guest
              --dsm             page faults between two nodes of a VM, beside bare TCP
              --only REGEX      only the items whose names it matches somewhere
              --quick           one repeat, a quarter of the work, short warm-ups; large programs
                                only with --large
              --repeats N       measured runs of each item (default 3)
              --on LIST         only on these of queztl, tcg and gvisor, such as queztl,gvisor; the
                                host always runs the programs
              --queztl-only     the same as --on queztl
              --tcg-only        the same as --on tcg
              --json FILE       write every figure to FILE, too
              --soak MINUTES    repeat the small programs, or with --large the large ones, in one
                                guest of Queztl, and fail unless its memory levels off
              --list            print the items
              --verbose         show what the guests print
            """;

    /** How long an item is warmed up before it is measured, in centiseconds of the guest. */
    int warmCentiseconds() {
        return soakMinutes > 0 ? 0 : quick ? 50 : 300;
    }

    /**
     * Reads the arguments.
     *
     * @throws IllegalArgumentException with an error message for the user if one is wrong
     */
    static Options parse(List<String> arguments) {
        Pattern only = Pattern.compile("");
        int repeats = 0;
        boolean quick = false;
        Set<Platform> platforms = EnumSet.allOf(Platform.class);
        boolean small = false;
        boolean large = false;
        Path json = null;
        boolean io = false;
        boolean rbd = false;
        boolean restore = false;
        boolean exits = false;
        boolean migrate = false;
        boolean gpu = false;
        boolean dsm = false;
        boolean jobs = false;
        Pattern cold = Pattern.compile("");
        Path against = null;
        int soak = 0;
        boolean verbose = false;
        List<String> left = new ArrayList<>(arguments);
        while (!left.isEmpty()) {
            String option = left.removeFirst();
            switch (option) {
                case "--only" -> only = pattern(option, value(option, left));
                case "--cold-only" -> cold = pattern(option, value(option, left));
                case "--against" -> against = Path.of(value(option, left)).toAbsolutePath();
                case "--io" -> io = true;
                case "--rbd" -> rbd = true;
                case "--restore" -> restore = true;
                case "--exits" -> exits = true;
                case "--migrate" -> migrate = true;
                case "--gpu" -> gpu = true;
                case "--dsm" -> dsm = true;
                case "--jobs" -> jobs = true;
                case "--warm-jobs" -> {
                    jobs = true;
                    cold = Pattern.compile("^$");
                }
                case "--quick" -> quick = true;
                case "--repeats" -> repeats = number(option, value(option, left));
                case "--small" -> small = true;
                case "--large" -> large = true;
                case "--on" -> platforms.retainAll(platforms(value(option, left)));
                case "--queztl-only" -> platforms.retainAll(Set.of(Platform.QUEZTL));
                case "--tcg-only" -> platforms.retainAll(Set.of(Platform.TCG));
                case "--json" -> json = Path.of(value(option, left));
                case "--soak" -> soak = number(option, value(option, left));
                case "--verbose" -> verbose = true;
                default -> throw new IllegalArgumentException("no option '" + option + "'");
            }
        }
        boolean kinds =
                Stream.of(io, rbd, restore, migrate, gpu, dsm, jobs, soak > 0)
                                .filter(chosen -> chosen)
                                .count()
                        > 1;
        boolean programs = !(io || rbd || restore || migrate || gpu || dsm || jobs || exits);
        if (!small && !large) {
            large = programs && !quick && soak == 0;
            small = true;
        } else if (!programs || small && large && soak > 0) {
            kinds = true;
        }
        boolean queztl = platforms.contains(Platform.QUEZTL);
        boolean peer = platforms.contains(Platform.TCG);
        small &= queztl || peer;
        if (platforms.isEmpty() || !small && !large || !queztl && soak > 0 || kinds) {
            throw new IllegalArgumentException("these options leave nothing to run");
        }
        if (against != null && !jobs) {
            throw new IllegalArgumentException("--against needs --jobs or --warm-jobs");
        }
        return new Options(
                only,
                repeats > 0 ? repeats : quick || soak > 0 ? 1 : 3,
                quick,
                queztl,
                peer && soak == 0,
                platforms.contains(Platform.GVISOR),
                small,
                large,
                json,
                io || rbd,
                rbd,
                restore,
                exits,
                migrate,
                gpu,
                dsm,
                jobs,
                cold,
                against,
                soak,
                verbose);
    }

    private static String value(String option, List<String> left) {
        if (left.isEmpty()) {
            throw new IllegalArgumentException(option + " needs a value");
        }
        return left.removeFirst();
    }

    private static List<Platform> platforms(String list) {
        List<Platform> platforms = new ArrayList<>();
        for (String name : list.split(",", -1)) {
            platforms.add(
                    Stream.of(Platform.values())
                            .filter(p -> p.label().equals(name))
                            .findFirst()
                            .orElseThrow(() ->
                                    new IllegalArgumentException(
                                            "--on: unknown name '%s'; expected queztl, tcg, gvisor or host"
                                                    .formatted(name))));
        }
        return platforms;
    }

    private static int number(String option, String text) {
        if (!text.matches("[1-9][0-9]{0,5}")) {
            throw new IllegalArgumentException(option + " needs a number above 0, not " + text);
        }
        return Integer.parseInt(text);
    }

    private static Pattern pattern(String option, String text) {
        try {
            return Pattern.compile(text);
        } catch (PatternSyntaxException e) {
            throw new IllegalArgumentException(
                    "%s: %s: %s".formatted(option, text, e.getDescription()), e);
        }
    }
}
