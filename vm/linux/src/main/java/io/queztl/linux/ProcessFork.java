package io.queztl.linux;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.security.SecureRandom;
import java.time.Duration;

/**
 * Forks this JVM with all of its threads and compiled code ({@code docs/inside/starts.md}). It
 * needs x86-64 and glibc. One thread at a time may use it.
 *
 * <p>A fork has the original's static state. So its code asks {@link OwnProcess} who it is, and
 * takes random numbers only from {@link SecureRandom}.
 */
public final class ProcessFork {
    private static final int EBUSY = 16;

    /** How long threads get to close their files. */
    private static final Duration PATIENCE = Duration.ofSeconds(1);

    private static final Duration RETRY = Duration.ofMillis(2);

    /** The JDK keeps up to 64 KiB from /dev/urandom in a buffer. */
    private static final int RANDOM_BUFFER_BYTES = 64 << 10;

    private final LibcFunction fork;
    private final LibcFunction getpid = LibcFunction.ofInt("getpid");
    private final SecureRandom random = new SecureRandom();

    /**
     * Prepares forks.
     *
     * @throws IOException if this JVM cannot fork
     */
    public ProcessFork() throws IOException {
        if (!System.getProperty("os.arch", "").equals("amd64")) {
            throw new IOException("only a JVM for x86-64 can fork");
        }
        // Other generators read no further entropy, so all forks would draw the same numbers.
        if (!random.getAlgorithm().equals("NativePRNG")) {
            throw new IOException("the JVM's SecureRandom is not NativePRNG");
        }
        try (Arena local = Arena.ofConfined()) {
            fork = new ConfineLibrary().function("queztl_fork", true, local);
        } catch (LinuxException e) {
            throw new IOException(e);
        }
    }

    /**
     * Forks. The new process is a child of this one's parent, and shares its standard streams and a
     * socket.
     *
     * @return 0 in the new process, and its ID in this one
     * @throws IOException if the host forbids it, or the two would share other files or memory
     */
    public int fork(DescriptorSocket socket) throws IOException, InterruptedException {
        long end = System.nanoTime() + PATIENCE.toNanos();
        while (true) {
            String shared = OwnMappings.firstShared();
            long result = shared.isEmpty() ? fork.once(socket.descriptor()) : -EBUSY;
            if (result == 0) {
                OwnProcess.becomeFork(getpid.once());
            }
            if (result >= 0) {
                discardRandomBytes();
                return (int) result;
            }
            if (result != -EBUSY || System.nanoTime() - end > 0) {
                throw shared.isEmpty()
                        ? new IOException(new LinuxException("fork", (int) -result))
                        : new IOException("the process has shared memory: " + shared);
            }
            if (!shared.isEmpty()) {
                System.gc(); // The JVM holds on to a thread's objects for a moment after its end.
            }
            Thread.sleep(RETRY);
        }
    }

    /** Both processes do, since the next fork would have the same bytes. */
    private void discardRandomBytes() {
        random.nextBytes(new byte[RANDOM_BUFFER_BYTES]);
    }
}
