package io.queztl.runner.console;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.process.HostIo;
import io.queztl.linux.Terminal;
import org.jspecify.annotations.Nullable;

/**
 * How the streams of this process and those of a guest belong together.
 *
 * @param io those of this process, without its terminal if the guest's command has none
 * @param piped the guest's command has pipes, or a terminal of its own, which its agent carries;
 *     else its streams are the guest's console
 * @param reads a command with pipes reads standard input
 * @param tellsEnd the console is told that standard input has ended
 * @param detached the VM runs in the background
 */
public record StdioMode(
        HostIo io, boolean piped, boolean reads, boolean tellsEnd, boolean detached) {
    /**
     * The size of the terminal that a guest's shell is on; null if it is on none. In the background
     * somebody may come later.
     */
    public Terminal.@Nullable Size terminal(VmSpec spec) {
        Terminal.Size size = io.size();
        return size == null && spec.tty() && detached && !piped ? HostIo.USUAL_SIZE : size;
    }

    /**
     * As {@code docker run} does it: a command has a terminal if this process has one, or if it is
     * asked for. Pipes need a kernel with the driver for them.
     */
    public static StdioMode of(VmSpec spec, HostIo io, boolean detached) {
        Guest guest = spec.guest();
        Guest booted = guest instanceof Guest.Saved saved ? saved.origin() : guest;
        boolean image = booted instanceof Guest.Image || booted instanceof Guest.Debian;
        boolean piped =
                guest instanceof Guest.Saved saved
                        ? saved.piped()
                        : guest.commanded()
                                && guest.knownKernel()
                                && !io.onTerminal()
                                && (!spec.tty() || io.attached());
        // What is typed is for others unless it is asked for.
        boolean reads = spec.interactive() || !image && io.terminal() == null;
        return new StdioMode(
                piped ? io.withoutTerminal() : io,
                piped,
                reads,
                spec.interactive() && image,
                detached);
    }
}
