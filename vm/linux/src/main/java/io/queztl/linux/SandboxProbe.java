package io.queztl.linux;

import java.util.List;
import java.util.Set;

/**
 * Tries the kernel's means of restricting a process. Each method restricts the calling platform
 * thread for good, so call it on a thread that then ends.
 */
public final class SandboxProbe {
    private SandboxProbe() {}

    /**
     * Installs the {@link SystemCallFilter}.
     *
     * @return false if this host has none
     * @throws LinuxException if the kernel refuses it
     */
    public static boolean systemCallFilter() {
        return SystemCallFilter.beginForThread(Set.of(), "");
    }

    /**
     * Applies a {@link Confinement}.
     *
     * @throws LinuxException if the kernel has no Landlock
     */
    public static void landlock() {
        Confinement.ofThread(List.of(), List.of());
    }
}
