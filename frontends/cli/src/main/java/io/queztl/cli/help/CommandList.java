package io.queztl.cli.help;

import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.Model.UsageMessageSpec;

/** The commands in {@code queztl --help}: in groups, a line each, everyday ones first. */
public final class CommandList {
    private static final String TABLE =
            """
            VMs:
              run       start a VM from a kernel, an image or a disk
              ps        list running VMs; -a includes stopped ones
              stop      stop a VM gracefully, or by force
              exec      run a command in a VM
              shell     open a shell in a VM
              cp        copy files to or from a VM
              logs      show the output of a background VM
              console   attach to the console of a background VM
              screen    print the address of a VM's screen
              screenshot save a VM's screen as a PNG
            Persistent VMs (run -d):
              start     start a stopped VM
              restart   stop a VM and start it again
              rm        delete a VM and its disk
              prune     delete all stopped VMs, or other things that nothing needs
              rename    rename a VM
              cluster   join nodes into a cluster; list, drain and remove them
              migrate   move a VM to another node while it runs
              group     run VMs of one image, as many as their load needs
              wait      wait for a VM to exit, and print its exit status
            Snapshots, clones and backups:
              snapshot  save a running VM; list, export and delete snapshots
              restore   start a VM from a snapshot
              fork      start clones of a running VM
              pool      keep pre-booted VMs of an image ready for 'run'
              backup    back VMs up to a folder or through restic, and restore them
            Control:
              pause     pause a VM
              resume    resume a paused VM
              shutdown  power off a VM through its guest agent
              update    change the resource limits of a VM
              disk      grow a disk of a running VM; snapshot and clone disks in Ceph
              balloon   reclaim memory from a VM
            Monitoring:
              top       show the host resources that VMs use
              stats     show the load of all VMs, or the CPU statistics of one
              df        show the disk space that Queztl uses
              inspect   show the details of a VM
              events    show VM events as they happen
            Remote access:
              remote    add another host, for 'queztl --remote NAME COMMAND'
              token     create and revoke tokens with roles
              audit     show who changed what, and what was refused
              appliance update and reboot machines that boot straight into Queztl
            Images, kernels, networks, volumes, the daemon:
              image     pull and list OCI images; create, convert and check disks
              distro    list and download the distributions of 'run --distro'
              kernel    build and manage guest kernels
              offline   export kernels and firmware for a host without a network
              network   manage networks between VMs
              volume    manage volumes: folders that outlive their VMs
              web       print the address of the web console
              docker    print the address of the Docker engine for Docker clients
              daemon    serve the HTTP API and the web console
              host      shut all guests down before their host
              doctor    check that this host can run VMs
              completion print the completion script for bash, zsh or fish
            """;

    private CommandList() {}

    /** The names of all commands. */
    public static List<String> names() {
        List<String> names = new ArrayList<>();
        for (String line : TABLE.split("\n")) {
            if (line.startsWith("  ")) {
                names.add(line.substring(2, line.indexOf(' ', 2)));
            }
        }
        return names;
    }

    /** Installs this list in a command's help. */
    public static void install(CommandLine line) {
        line.getHelpSectionMap().put(UsageMessageSpec.SECTION_KEY_COMMAND_LIST_HEADING, help -> "");
        line.getHelpSectionMap()
                .put(UsageMessageSpec.SECTION_KEY_COMMAND_LIST, help -> "\n" + TABLE);
    }
}
