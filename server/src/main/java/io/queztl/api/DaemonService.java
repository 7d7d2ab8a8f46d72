package io.queztl.api;

import java.io.PrintStream;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** The daemon, in a module of its own: a command needs no web server. */
public interface DaemonService {
    /**
     * How the daemon runs.
     *
     * @param address {@code HOST:PORT} where it listens beside its private socket, or null
     * @param certificate a file with certificates in PEM, or null for no TLS
     * @param key a file with the private key in PEM
     * @param idle end when there is nothing to do for a while
     * @param starts how many VMs start at a time; 0 for what suits the host
     * @param waiting how many more may wait for their start
     * @param jsonLog say all as JSON objects, one a line, and what happens to VMs, too
     */
    record Options(
            @Nullable String address,
            @Nullable Path certificate,
            @Nullable Path key,
            boolean idle,
            int starts,
            int waiting,
            boolean jsonLog) {}

    /**
     * Runs it until it is told to end.
     *
     * @param err for what is to be said
     * @return an exit status
     * @throws CommandException if it cannot run
     */
    int run(Options options, PrintStream err) throws InterruptedException;
}
