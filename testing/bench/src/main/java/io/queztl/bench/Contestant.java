package io.queztl.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A virtual machine monitor that runs the benchmark's guests. */
enum Contestant {
    /** Queztl from this checkout. */
    QUEZTL("queztl") {
        @Override
        List<String> command(Machine machine) {
            List<String> line = new ArrayList<>();
            line.add(Path.of("").toAbsolutePath().resolve("queztl").toString());
            line.addAll(List.of("run", "--memory", machine.gibibytes() + "G"));
            line.addAll(List.of("--cpus", Integer.toString(machine.cpus())));
            line.addAll(List.of("--kernel", machine.kernel().toString()));
            line.addAll(List.of("--initrd", machine.initrd().toString()));
            line.addAll(List.of("--append", "quiet"));
            for (Machine.Disk disk : machine.disks()) {
                String access = disk.readOnly() ? ",ro" : "";
                line.addAll(
                        List.of("--disk", disk.location() + ",format=" + disk.format() + access));
            }
            for (Machine.Network network : machine.networks()) {
                boolean user = network.tap().isEmpty();
                line.addAll(
                        List.of("--net", user ? "user,host-access" : "tap,name=" + network.tap()));
            }
            return line;
        }
    },

    /** QEMU with its translator. */
    TCG("tcg") {
        @Override
        List<String> command(Machine machine) {
            List<String> line = new ArrayList<>();
            line.addAll(List.of(QEMU, "-accel", "tcg", "-cpu", "max"));
            line.addAll(List.of("-smp", Integer.toString(machine.cpus())));
            line.addAll(List.of("-m", machine.gibibytes() + "G"));
            line.addAll(List.of("-display", "none", "-serial", "stdio"));
            line.add("-no-reboot");
            if (machine.networks().isEmpty()) {
                line.addAll(List.of("-nic", "none"));
            }
            for (int i = 0; i < machine.networks().size(); i++) {
                String tap = machine.networks().get(i).tap();
                String kind =
                        tap.isEmpty()
                                ? "user"
                                : "tap,script=no,downscript=no,vhost=off,ifname=" + tap;
                line.addAll(List.of("-netdev", kind + ",id=n" + i));
                line.addAll(List.of("-device", "virtio-net-pci,romfile=,netdev=n" + i));
            }
            line.addAll(List.of("-kernel", machine.kernel().toString()));
            line.addAll(List.of("-initrd", machine.initrd().toString()));
            line.addAll(List.of("-append", "console=ttyS0 panic=-1 quiet"));
            for (Machine.Disk disk : machine.disks()) {
                line.add("-drive");
                line.add(
                        disk.format().equals("rbd")
                                ? "file=%s,format=raw,if=virtio,cache=none"
                                        .formatted(disk.location())
                                : "file=%s,format=%s,if=virtio,cache=writeback%s"
                                        .formatted(
                                                disk.location(),
                                                disk.format(),
                                                disk.readOnly() ? ",readonly=on" : ""));
            }
            return line;
        }
    };

    static final String QEMU = "qemu-system-x86_64";

    private final String label;

    Contestant(String label) {
        this.label = label;
    }

    /** How to print it. */
    String label() {
        return label;
    }

    /** What starts it, with the guest's serial console on standard output. */
    abstract List<String> command(Machine machine);

    /**
     * Runs a guest to its end, or until the time limit.
     *
     * @param boot the item that init's first line ends; null for none
     * @param limitSeconds the guest is stopped after this time
     * @param started receives the process as soon as it exists
     * @param echo receives every line
     * @throws IOException if it cannot be started or does not reach init, with its output
     */
    void run(
            Machine machine,
            @Nullable String boot,
            long limitSeconds,
            Measurements measurements,
            Consumer<Process> started,
            Consumer<String> echo)
            throws IOException, InterruptedException {
        List<String> line = new ArrayList<>(machine.prefix());
        line.addAll(command(machine));
        new MeasuredProcess(label, line, limitSeconds).run(boot, measurements, started, echo);
    }
}
