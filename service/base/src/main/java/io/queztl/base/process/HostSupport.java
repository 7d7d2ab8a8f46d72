package io.queztl.base.process;

import io.queztl.linux.Mmap;
import io.queztl.machine.memory.SecondStage;
import org.jspecify.annotations.Nullable;

/** Decides whether VMs can run on this host at all. */
public final class HostSupport {
    private HostSupport() {}

    /** Why this host cannot run VMs, as an error message without its full stop; null if it can. */
    public static @Nullable String problem() {
        String system = System.getProperty("os.name", "");
        // Pages of x86-64 always have 4 KiB, which saves a call at each start.
        boolean ask = system.equals("Linux") && !System.getProperty("os.arch", "").equals("amd64");
        return problem(system, ask ? Mmap.pageSize() : SecondStage.PAGE_SIZE);
    }

    static @Nullable String problem(String system, int pageSize) {
        if (!system.equals("Linux")) {
            return "cannot run VMs on "
                    + system
                    + ": Queztl needs a Linux host; run it in a Linux VM or container";
        }
        // Guest memory is mapped and released in pages of 4 KiB. madvise(2) rounds a length up to
        // the host's page size, which would zero the neighbours of a released page.
        if (pageSize != SecondStage.PAGE_SIZE) {
            return "cannot run VMs on a kernel with memory pages of "
                    + pageSize / 1024
                    + " KiB: Queztl needs pages of 4 KiB; boot a kernel that is built for them";
        }
        return null;
    }
}
