package io.queztl.api.needs;

/**
 * One thing that a VM needs of its host.
 *
 * @param what names it in messages, such as "the socket /run/x"
 */
public record Need(Kind kind, String what) {
    /** The rows of {@link Policy}, each with its title in the manual. */
    public enum Kind {
        FOLDER("A folder of the host: `--share`, `-v FOLDER`"),
        FOLDER_VOLUME("A folder volume"),
        DISK_VOLUME("A local disk volume"),
        DISK_FILE("A disk file that the guest writes"),
        READ_ONLY_FILE("A disk file with `ro` or `snapshot`, or a CD-ROM"),
        BACKED_DISK("The backing file of a disk that the guest writes"),
        BACKED_FILE("The backing file of a disk that it only reads"),
        PERSISTENT_DISK("A disk of `--persist`"),
        KERNEL_FILE("A file of `--kernel` or `--initrd`"),
        ROM_FILE("A firmware's ROM file"),
        UEFI_VARIABLES("The file of `--firmware-vars`"),
        SNAPSHOT("A snapshot to resume"),
        CEPH_DISK("A writable disk or volume in Ceph"),
        UNFENCED_DISK("A writable NBD export"),
        REMOTE_READ_ONLY("An NBD export or RBD image that the guest only reads"),
        DISK_SOCKET("The Unix socket of an NBD export"),
        SOCKET("A socket of `--port`, `--vsock` or passt"),
        RELAY("A bound socket, or the ports of the host or of another VM"),
        CAPTURE("A packet capture file"),
        SWITCH("A switch"),
        TAP("A TAP interface without a bridge"),
        HOST_BRIDGE("A bridge of the host"),
        CLUSTER_BRIDGE("A bridge of the cluster"),
        NAMED_TAP("A TAP interface with a name"),
        FIXED_MAC("A TAP interface or a switch, and no agent to change the MAC address"),
        LOCAL_NETWORK("A network of one node"),
        NETWORK("A network of the cluster"),
        HOST_SERVICES("The host's own services: `host-access`, `host-gateway`"),
        ADDRESS_RULES("Access to chosen addresses, or a chosen DNS server"),
        FIXED_PORT("A published port with a chosen number, or not on loopback"),
        ALL_PORTS("The ports of `-P`"),
        HOST_DEVICE("A device of `--vfio`"),
        GPU("A simulated GPU"),
        REAL_GPU("A GPU of the host or of the cluster"),
        SCREEN("A screen"),
        SCREEN_PORT("A screen on a chosen port"),
        BALLOON("A balloon"),
        REBOOT("`--on-reboot restart`"),
        CPU_LIMIT("A CPU limit, or `--cpu-shares`"),
        DEBUGGER("`--gdb`, `--trace`, `--stats`, `--check`, `--profile` or `--dump-region`"),
        SOFTWARE_CPU(
                "`--check`, `--profile`, `--dump-region`, `--numa`, `--time-scale`, or `vendor=` in `--cpu`"),
        NESTED_VMS("`+svm` in `--cpu`"),
        OTHER_NODES("Other nodes: `--nodes`");

        private final String title;

        Kind(String title) {
            this.title = title;
        }

        /** Returns the title of its row, in Markdown. */
        public String title() {
            return title;
        }
    }
}
