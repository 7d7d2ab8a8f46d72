package io.queztl.runner.console;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.process.HostIo;
import io.queztl.linux.Terminal;
import org.jspecify.annotations.Nullable;

/**
 * How the streams of this process are attached to a guest.
 *
 * @param io the streams of this process, without its terminal if the guest's command has pipes
 * @param piped the agent carries the command's pipes, or a terminal of its own; otherwise the
 *     command uses the guest's console
 * @param reads a command with pipes receives standard input
 * @param sendsEof the end of standard input is sent to the console
 * @param detached the VM runs in the background
 */
public record StdioMode(
        HostIo io, boolean piped, boolean reads, boolean sendsEof, boolean detached) {
    /**
     * Returns the size of the terminal that the guest's shell is on, or null. A detached VM gets
     * the default size, for a client that attaches later.
     */
    public Terminal.@Nullable Size terminal(VmSpec spec) {
        Terminal.Size size = io.size();
        return size == null && spec.tty() && detached && !piped ? HostIo.DEFAULT_SIZE : size;
    }

    /**
     * Chooses the mode as {@code docker run} does: a command has a terminal if this process has
     * one, or if one is requested. Pipes need a kernel with the VirtIO console driver.
     */
    public static StdioMode of(VmSpec spec, HostIo io, boolean detached) {
        Guest guest = spec.guest();
        Guest booted = guest instanceof Guest.Saved saved ? saved.origin() : guest;
        boolean image =
                booted instanceof Guest.Image
                        || booted instanceof Guest.Debian
                        || booted instanceof Guest.Distro;
        boolean piped =
                guest instanceof Guest.Saved saved
                        ? saved.piped()
                        : guest.commanded()
                                && guest.knownKernel()
                                && !io.onTerminal()
                                && (!spec.tty() || io.attached());
        // Input is left to other programs unless it is requested.
        boolean reads = spec.interactive() || !image && io.terminal() == null;
        return new StdioMode(
                piped ? io.withoutTerminal() : io,
                piped,
                reads,
                spec.interactive() && image,
                detached);
    }
}
