package io.queztl.cli;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import picocli.CommandLine;
import picocli.CommandLine.Model.OptionSpec;

/**
 * Commands of {@code docker} that have another name here, and options of it that a VM has no use
 * for, or that something else does here. Those that say what is so anyway are accepted, the others
 * answered with what there is.
 */
final class DockerAliases {
    /**
     * The command; names; whether a value follows; which are accepted, {@code .*} for a flag; the
     * answer to all others.
     */
    private static final String TABLE =
            """
            run | --platform | value | linux|(linux/)?(amd64|x86_64)(/v[1-3])? | this CPU runs linux/amd64 only.
            run | --gpus | value | none | a guest has no GPU, only CPUs: -c N.
            run | --device | value | none | devices of the host stay there; --disk FILE brings a disk, --net a network card, --share a folder.
            run | --mac-address | value | none | '--net user,mac=ADDRESS' says it.
            run | --ip6 | value | none | networks between VMs have IPv4 only; --ip ADDRESS names one.
            run | --link | value | none | VMs of one '--network NAME' find each other by name.
            run | --expose | value | .*
            run | --memory-swap --memory-swappiness --memory-reservation | value | none | a guest has the memory of -m, and no swap.
            run | --cpu-period --cpu-quota --cpuset-cpus | value | none | -c N gives CPUs, --cpu-shares N their weight; 'taskset' in front of queztl chooses the host's.
            run | --pids-limit | value | -1|0 | '--sysctl kernel.pid_max=N' limits processes.
            run | --pid --ipc --uts --userns --cgroupns | value | private | a guest has a kernel of its own and sees nothing of the host's; leave it out.
            run | --volumes-from | value | none | '-v FOLDER:/PATH' names the folders again.
            run | --label --label-file --cidfile | value | none | '--name NAME' is what a VM is known by.
            run | --domainname | value | none | '--hostname NAME.DOMAIN' says both.
            run | --stop-timeout | value | none | 'queztl stop -t SECONDS' says how long to wait.
            run | --attach | value | none | the guest has the streams of this command; -i passes on standard input, too.
            run | --detach-keys | value | none | Ctrl-A x ends the VM; -d starts it in the background.
            exec | --detach-keys | value | none | every key is the program's; -d leaves it to itself.
            ps | --no-trunc | flag | .*
            ps | -f --filter --format | value | none | 'queztl ps -q' prints names only, --json all there is.
            stop | -s --signal | value | (SIG)?TERM|15 | 'queztl exec NAME kill -SIGNAL PID' sends other signals.
            cp | -a --archive | flag | none | 'tar -c FILE | queztl cp - NAME:/PATH' keeps owners, too.
            cp | -L --follow-link | flag | none | links stay links; name what it leads to.
            cp | -q --quiet | flag | .*
            image ls | -a --all --digests | flag | .*
            image ls | -f --filter --format --no-trunc | value | none | -q prints names only, --json whole digests.
            image pull | --platform | value | linux|(linux/)?(amd64|x86_64)(/v[1-3])? | this CPU runs linux/amd64 only.
            image pull | -a --all-tags | flag | none | name each tag.
            image push | -a --all-tags | flag | none | name each tag.
            image push | --platform | value | linux|(linux/)?(amd64|x86_64)(/v[1-3])? | this CPU runs linux/amd64 only.
            image rm | --no-prune | flag | .*
            """;

    private static final Map<String, List<String>> COMMANDS =
            Map.of(
                    "images", List.of("image", "ls"),
                    "pull", List.of("image", "pull"),
                    "push", List.of("image", "push"),
                    "tag", List.of("image", "tag"),
                    "rmi", List.of("image", "rm"),
                    "kill", List.of("stop", "--force"),
                    "unpause", List.of("resume"));

    /** What only Docker's own client has. */
    private static final Set<String> CLIENTS =
            Set.of(
                    "build",
                    "builder",
                    "buildx",
                    "commit",
                    "compose",
                    "container",
                    "diff",
                    "export",
                    "history",
                    "import",
                    "load",
                    "login",
                    "logout",
                    "port",
                    "save",
                    "system");

    private DockerAliases() {}

    /** Whether that client is the one to ask for a command. */
    static boolean isOfClient(String command) {
        return CLIENTS.contains(command);
    }

    /** An answer in place of what was asked for. */
    static final class Answer extends CommandLine.ParameterException {
        private static final long serialVersionUID = 1;

        Answer(CommandLine command, String message) {
            super(command, message);
        }
    }

    /** The same with the names that commands have here. */
    static String[] translated(String... typed) {
        List<String> words = new ArrayList<>(List.of(typed));
        int at = !words.isEmpty() && words.getFirst().equals("help") ? 1 : 0;
        List<String> here = at < words.size() ? COMMANDS.get(words.get(at)) : null;
        if (here != null) {
            words.remove(at);
            words.addAll(
                    at, at == 0 ? here : here.stream().filter(w -> !w.startsWith("-")).toList());
        }
        return words.toArray(String[]::new);
    }

    /** Makes those options known that were typed; the others cost no time. */
    static void addOptions(CommandLine line, String... typed) {
        CommandLine command = line;
        List<String> name = new ArrayList<>();
        for (String word : typed) {
            CommandLine next = command.getSubcommands().get(word);
            if (next == null) {
                break;
            }
            command = next;
            name.add(word);
        }
        addTo(command, String.join(" ", name), List.of(typed));
    }

    private static void addTo(CommandLine command, String name, List<String> typed) {
        for (String line : TABLE.lines().toList()) {
            String[] row = line.split(" \\| ", 5);
            if (!row[0].equals(name)) {
                continue;
            }
            for (String option : row[1].split(" ")) {
                if (typed.stream().anyMatch(word -> isOne(word, option))) {
                    String answer = row.length > 4 ? option + ": " + row[4] : "";
                    OptionSpec.Builder spec =
                            OptionSpec.builder(option)
                                    .hidden(true)
                                    .setter(new Check(command, row[3], answer));
                    spec =
                            row[2].equals("value")
                                    ? spec.arity("1").type(List.class).auxiliaryTypes(String.class)
                                    : spec.arity("0");
                    command.getCommandSpec().addOption(spec.build());
                }
            }
        }
    }

    private static boolean isOne(String word, String option) {
        // A short one may be among others: -aq.
        return option.startsWith("--")
                ? word.equals(option) || word.startsWith(option + "=")
                : word.matches("-[A-Za-z]*" + option.charAt(1) + ".*");
    }

    /** Looks at what is given to an option. */
    private record Check(CommandLine command, String accepted, String answer)
            implements CommandLine.Model.ISetter {
        @Override
        public <T> T set(T value) {
            // What there is before the command line is read is neither.
            boolean flag = Boolean.TRUE.equals(value);
            boolean values = value instanceof List<?> all && !all.isEmpty();
            String last = values ? String.valueOf(((List<?>) value).getLast()) : "";
            if ((flag || values) && !last.matches(accepted)) {
                throw new Answer(command, answer);
            }
            return value;
        }
    }
}
