package io.queztl.cli.help;

import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import picocli.CommandLine;
import picocli.CommandLine.Model.UsageMessageSpec;

/** The commands in {@code queztl --help}: in groups, a line each, everyday ones first. */
public final class CommandList {
    private static final String TABLE =
            """
            VMs:
              run       runs one: a kernel, an image, a disk
              ps        lists them; -a also those that have ended
              stop      presses the power button, or pulls the plug
              exec      runs a command in one
              cp        copies files in and out
              logs      shows what one in the background has printed
              console   is the terminal of one in the background

            VMs that stay (run -d):
              start     runs one again
              restart   stops one, and runs it again
              rm        deletes one with its disk
              prune     deletes all that have ended
              rename    gives one another name
              wait      waits for the end of one, and prints its status

            Snapshots and copies:
              snapshot  saves a VM while it runs; lists, moves and deletes snapshots
              restore   goes on from one
              fork      starts copies of a running VM
              pool      has VMs of an image wait for 'run'

            While they run:
              pause     stops one until 'resume'
              resume    lets it go on
              shutdown  has the guest's agent switch it off
              update    changes what one takes of the host at most
              disk      makes a disk larger
              balloon   takes memory back

            What they do:
              top       what they take of the host
              stats     what a CPU has done
              inspect   all that is known of one
              events    what happens to them

            Images, kernels, networks, volumes, the daemon:
              image     pulls and lists OCI images; makes, converts and checks disks
              kernel    builds a kernel for VMs
              network   makes networks between VMs
              volume    makes folders that outlive their VMs
              web       tells where the web console is
              docker    tells where Docker's clients find an engine
              daemon    serves the HTTP API and the web console
              doctor    looks at what VMs need of this host
            """;

    private CommandList() {}

    /** Has the help show them so. */
    public static void install(CommandLine line) {
        Map<String, CommandLine> all = line.getSubcommands();
        line.getHelpSectionMap().put(UsageMessageSpec.SECTION_KEY_COMMAND_LIST_HEADING, help -> "");
        line.getHelpSectionMap()
                .put(UsageMessageSpec.SECTION_KEY_COMMAND_LIST, help -> text(all.keySet()));
    }

    private static String text(Set<String> there) {
        StringBuilder text = new StringBuilder("\n");
        Set<String> left = new HashSet<>(there);
        for (String line : TABLE.lines().toList()) {
            String name = line.startsWith("  ") ? line.strip().split(" ", 2)[0] : "";
            if (name.isEmpty() || left.remove(name)) {
                text.append(line).append('\n');
            }
        }
        // Whoever adds a command and forgets this list finds it at its end.
        left.stream().sorted().forEach(name -> text.append("  ").append(name).append('\n'));
        return text.toString();
    }
}
