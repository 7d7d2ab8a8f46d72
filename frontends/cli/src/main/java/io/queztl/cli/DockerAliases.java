package io.queztl.cli;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import picocli.CommandLine;
import picocli.CommandLine.Model.OptionSpec;

/**
 * Docker's commands that have another name here, and its options that do not apply to a VM or have
 * another form. An option is accepted if its value describes what happens anyway; otherwise the
 * error names the alternative.
 */
final class DockerAliases {
    /**
     * Columns: the command; the option's names; whether it takes a value; a pattern of accepted
     * values, {@code .*} for a flag; the error for all others.
     */
    private static final String TABLE =
            """
            run | --platform | value | linux|(linux/)?(amd64|x86_64)(/v[1-3])? | this CPU runs linux/amd64 only.
            run | --device | value | none | host devices cannot be passed through; --disk FILE adds a disk, --net a network card, --share a folder.
            run | --mac-address | value | none | use '--net user,mac=ADDRESS'.
            run | --ip6 | value | none | networks between VMs have IPv4 only; use --ip ADDRESS.
            run | --link | value | none | VMs of one '--network NAME' find each other by name.
            run | --expose | value | .*
            run | --memory-swap --memory-swappiness --memory-reservation | value | none | a guest has the memory of -m, and no swap.
            run | --cpu-period --cpu-quota --cpuset-cpus | value | none | -c N sets the CPUs, and --cpu-shares N their weight; run queztl under 'taskset' to choose host CPUs.
            run | --pids-limit | value | -1|0 | '--sysctl kernel.pid_max=N' limits processes.
            run | --pid --ipc --uts --userns --cgroupns | value | private | a guest has its own kernel and shares no namespace with the host; leave it out.
            run | --volumes-from | value | none | name each folder with '-v FOLDER:/PATH'.
            run | --label-file | value | none | give each label with '--label NAME=VALUE'.
            run | --cidfile | value | none | identify the VM with '--name NAME'.
            run | --domainname | value | none | use '--hostname NAME.DOMAIN'.
            run | --stop-timeout | value | none | use 'queztl stop -t SECONDS'.
            run | --attach | value | none | the guest has the streams of this command; -i passes on standard input, too.
            run | --detach-keys | value | none | Ctrl-A x ends the VM; -d starts it in the background.
            exec | --detach-keys | value | none | all keys go to the program; -d runs it in the background.
            ps | --format | value | none | 'queztl ps -q' prints names only, and --json all details.
            stop | -s --signal | value | (SIG)?TERM|15 | 'queztl exec NAME kill -SIGNAL PID' sends other signals.
            cp | -a --archive | flag | none | 'tar -c FILE | queztl cp - NAME:/PATH' keeps owners, too.
            cp | -L --follow-link | flag | none | links are copied as links; name the link's target.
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
                    "kill", List.of("stop", "--kill"),
                    "unpause", List.of("resume"));

    /** Commands that only Docker's client has. */
    private static final Set<String> CLIENTS =
            Set.of(
                    "build",
                    "builder",
                    "buildx",
                    "commit",
                    "compose",
                    "container",
                    "diff",
                    "history",
                    "load",
                    "login",
                    "logout",
                    "port",
                    "save");

    private DockerAliases() {}

    /** Whether only Docker's client has this command. */
    static boolean needsDockerClient(String command) {
        return CLIENTS.contains(command);
    }

    /** The rejection of an option, with its alternative. */
    static final class Answer extends CommandLine.ParameterException {
        private static final long serialVersionUID = 1;

        Answer(CommandLine command, String message) {
            super(command, message);
        }
    }

    /** Returns the arguments with Docker's command names replaced by Queztl's. */
    static String[] translated(String... typed) {
        List<String> arguments = new ArrayList<>(List.of(typed));
        int at = !arguments.isEmpty() && arguments.getFirst().equals("help") ? 1 : 0;
        List<String> here = at < arguments.size() ? COMMANDS.get(arguments.get(at)) : null;
        if (here != null) {
            arguments.remove(at);
            arguments.addAll(
                    at, at == 0 ? here : here.stream().filter(w -> !w.startsWith("-")).toList());
        }
        return arguments.toArray(String[]::new);
    }

    /** Registers the options that are on the command line; the others cost no time. */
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
        // A short option may be combined with others: -aq.
        return option.startsWith("--")
                ? word.equals(option) || word.startsWith(option + "=")
                : word.matches("-[A-Za-z]*" + option.charAt(1) + ".*");
    }

    /** Checks the value of an option. */
    private record Check(CommandLine command, String accepted, String answer)
            implements CommandLine.Model.ISetter {
        @Override
        public <T> T set(T value) {
            // picocli also sets the initial value, which is neither.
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
