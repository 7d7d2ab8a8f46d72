package io.queztl.bench;

import java.nio.file.Path;
import java.util.List;

/**
 * The guest that a contestant runs.
 *
 * @param kernel the kernel to boot
 * @param initrd its root
 * @param disks VirtIO disks, the first of them the guest's {@code /dev/vda}
 * @param networks VirtIO network interfaces, the first of them the guest's {@code eth0}
 * @param prefix the arguments that precede the monitor's command line
 * @param cpus the number of vCPUs
 * @param gibibytes its memory
 */
record Machine(
        Path kernel,
        Path initrd,
        List<Disk> disks,
        List<Network> networks,
        List<String> prefix,
        int cpus,
        int gibibytes) {
    /**
     * A disk: a file with the host's page cache behind it, or an image in Ceph.
     *
     * @param location the image
     * @param format {@code raw}, {@code qcow2} or {@code rbd}
     * @param readOnly whether the guest's writes are refused
     */
    record Disk(String location, String format, boolean readOnly) {
        /** A disk that the guest may write to. */
        Disk(String location, String format) {
            this(location, format, false);
        }
    }

    /**
     * A network interface.
     *
     * @param tap the TAP interface behind it; empty for the monitor's own network, from which the
     *     host's services can be reached
     */
    record Network(String tap) {}

    /** A machine with one vCPU and 1 GiB. */
    Machine(
            Path kernel,
            Path initrd,
            List<Disk> disks,
            List<Network> networks,
            List<String> prefix) {
        this(kernel, initrd, disks, networks, prefix, 1, 1);
    }

    /** A machine with disks only. */
    Machine(Path kernel, Path initrd, List<Disk> disks) {
        this(kernel, initrd, disks, List.of(), List.of());
    }

    /** A machine without devices. */
    Machine(Path kernel, Path initrd) {
        this(kernel, initrd, List.of());
    }
}
