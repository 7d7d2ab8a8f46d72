package io.queztl.cli.help;

import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.Model.UsageMessageSpec;

/** The commands in {@code queztl --help}: in groups, a line each, everyday ones first. */
public final class CommandList {
    /** Headings, each followed by indented lines with a name and a summary. */
    public static final String TABLE =
            """
            VMs:
              run        start a VM from a kernel, an image or a disk
              ps         list running VMs; -a includes stopped ones
              stop       stop a VM gracefully, or by force
              exec       run a command in a VM
              shell      open a shell in a VM
              cp         copy files to or from a VM
              logs       show the output of a background VM
              console    attach to the console of a background VM
              screen     print the address of a VM's screen
              screenshot save a VM's screen as a PNG
            Persistent VMs (run -d):
              start      start a stopped VM
              restart    stop a VM and start it again
              rm         delete a VM with its disk and logs
              rename     rename a VM
              wait       wait for a VM to exit, and print its exit status
              import     create a VM from an OVA, a libvirt or Proxmox VM, or a disk
              export     write a VM into a folder that QEMU boots
            Changing a VM:
              update     change a VM's size, devices, ports, limits or restart policy
              pause      pause a VM
              resume     resume a paused VM
              shutdown   power off a VM through its guest agent
              balloon    reclaim memory from a VM
            Snapshots, clones and backups:
              snapshot   save a running VM; list, export and delete snapshots
              restore    start a VM from a snapshot, or roll a VM back to one
              fork       start clones of a running VM
              pool       keep pre-booted VMs of an image ready for 'run'
              backup     back VMs up to a folder or through restic, and restore them
            Monitoring:
              top        show the host resources that VMs use
              stats      show the load of all VMs, or the counters of one
              inspect    show the details of a VM
              events     show events and warnings as they happen
            Images and kernels:
              image      pull, push and list OCI images; create and convert disk images
              distro     list and download the distributions of 'run --distro'
              kernel     build and manage guest kernels
              offline    export kernels and firmware for a host without a network
            Storage and networks:
              volume     manage volumes: folders and disks that outlive their VMs
              disk       grow a disk of a running VM; manage disk images in Ceph
              network    manage networks between VMs
            Docker, the web console and remote access:
              docker     print the address of the Docker engine for Docker clients
              web        print the address of the web console
              daemon     serve the REST API, Docker's API and the web console
              remote     add another host, for 'queztl --remote NAME COMMAND'
              token      create and revoke tokens with roles
              audit      show who changed what, and what was refused
              tasks      show the results of schedules, the web console and REST
            Clusters and appliances:
              cluster    form a cluster; list, configure, drain and remove its nodes
              migrate    move a running or stopped VM to another node
              group      run VMs of one image, as many as their load needs
              appliance  update and reboot machines that boot straight into Queztl
            This host:
              doctor     check that this host can run VMs; write a bug report
              df         show the disk space that Queztl uses
              prune      delete stopped VMs, or other items that nothing needs
              host       shut all guests down before their host, and let them start again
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
