package io.queztl.docker.container;

import io.queztl.base.CommandException;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.images.ext4.Ext4Growth;
import io.queztl.linux.UsableMemory;
import io.queztl.vmm.config.MemorySize;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.config.VmException;
import java.io.File;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The most that a container or build step gets if it names no limit. */
public record DefaultSize(long memoryBytes, int cpus, long diskBytes) {
    /** The variable of the engine's environment that changes it. */
    public static final String VARIABLE = "QUEZTL_CONTAINER_SIZE";

    private static final Pattern ITEM =
            Pattern.compile("(memory|disk)=(.+)|cpus=([1-9][0-9]{0,3})");
    private static final long LEAST_MEMORY = 128L << 20;
    private static final long LEAST_DISK = 8L << 30;

    /** Each 16 GiB add 128 KiB to a container's files. */
    private static final long MOST_DISK = 256L << 30;

    /** Each vCPU takes time and memory, even while it is idle. */
    private static final int MOST_CPUS = 16;

    /**
     * Returns that of an engine.
     *
     * @throws CommandException if the variable is invalid
     */
    public static DefaultSize of(Home home) {
        long memory = hostMemory();
        int cpus = Math.min(Runtime.getRuntime().availableProcessors(), MOST_CPUS);
        long disk = Math.clamp(hostDisk(home), LEAST_DISK, MOST_DISK);
        String text = home.environment().getOrDefault(VARIABLE, "");
        for (String item : text.isEmpty() ? new String[0] : text.split(",", -1)) {
            Matcher m = ITEM.matcher(item);
            try {
                if (!m.matches()) {
                    throw invalid(item);
                } else if (m.group(3) != null) {
                    cpus = Integer.parseInt(m.group(3));
                } else if (m.group(1).equals("memory")) {
                    memory = MemorySize.parse(m.group(2));
                } else {
                    disk = MemorySize.parse(m.group(2));
                }
            } catch (VmException e) {
                throw invalid(item);
            }
            if (memory < LEAST_MEMORY
                    || cpus > VmConfig.MAX_CPUS
                    || disk < Ext4Growth.STEP
                    || disk > Ext4Growth.MAX_BYTES) {
                throw invalid(item);
            }
        }
        return new DefaultSize(
                Math.min(memory, hostMemory()) & -(1L << 20), cpus, disk & -Ext4Growth.STEP);
    }

    private static CommandException invalid(String item) {
        return CommandException.usage(
                "invalid value '%s' in the daemon's %s; expected, for example, memory=4G,cpus=2,disk=50G, with sizes of at least 128M."
                        .formatted(item, VARIABLE));
    }

    /** Leaves the host enough that the guest's kernel runs out of memory first, and reports it. */
    static long hostMemory() {
        long total = Math.min(UsableMemory.measure().totalBytes(), 512L << 30);
        return Math.max(total - Math.max(total / 16, 512L << 20) & -LEAST_MEMORY, LEAST_MEMORY);
    }

    private static long hostDisk(Home home) {
        File folder = DataFolder.of(home).toAbsolutePath().toFile();
        while (!folder.exists() && folder.getParentFile() != null) {
            folder = folder.getParentFile();
        }
        return folder.getTotalSpace();
    }
}
